import { globSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { runInThisContext } from 'node:vm'

import { expect } from 'vitest'

import type { Inventory } from '#inventory/define.ts'
import { hashOfFiles } from '../../gate/where-run.ts'
import { runEtcdDeploy, type Run } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, type HostName, type NodeName } from '../../lab/lab.ts'
import type { Site } from '../support/site.ts'
import type { Cell } from './cells.ts'
import { newHome, secrets } from './home.ts'
import { newHosts } from './hosts.ts'
import { cellSite, membersOf } from './inventory.ts'
import { pathsOf } from './places.ts'

export interface Call {
  /** The exit codes that pass. */
  codes?: number[]
  /** Another directory than that of the cell's inventory. */
  cwd?: string
}

/** The person who operates the cluster of a cell. */
export class Controller {
  /** The names of all commands that have run. */
  readonly used = new Set<string>()
  readonly cell: Cell
  readonly site: Site
  readonly #env: Record<string, string | undefined>
  readonly #changedHosts = new Set<HostName>()

  private constructor(cell: Cell, site: Site, env: Record<string, string | undefined>) {
    this.cell = cell
    this.site = site
    this.#env = { ...site.env, ...env }
  }

  /** Creates the inventory of the cell, and its empty hosts. */
  static async of(cell: Cell): Promise<Controller> {
    const site = await cellSite(cell)
    const controller = new Controller(cell, site, await newHome(cell, join(site.folder, 'home')))
    await controller.newHosts([...membersOf(cell), ...(cell.reach === 'bastion' ? ['bastion' as const] : [])])
    return controller
  }

  async newHosts(hosts: readonly HostName[]): Promise<void> {
    for (const host of hosts) this.#changedHosts.add(host)
    await newHosts(this.cell, hosts)
  }

  /** Other files of tests expect the usual hosts. */
  async cleanUp(): Promise<void> {
    this.site.remove()
    await labReset([...this.#changedHosts])
  }

  /** Reads the file, which commands edit too. */
  get inventory(): Inventory {
    return runInThisContext(
      readFileSync(this.site.file, 'utf8').replace(/^[^]*?defineInventory(?=\()/, ''),
    ) as Inventory
  }

  get members(): NodeName[] {
    return Object.keys(this.inventory.nodes) as NodeName[]
  }

  /** One or two members lose their quorum at each restart. */
  get downtime(): string[] {
    return this.members.length < 3 ? ['--allow-downtime'] : []
  }

  edit(keys: Partial<Inventory>): void {
    this.site.edit({ ...this.inventory, ...keys })
  }

  /** Runs a command as a person does, in the directory of the inventory. */
  async call(command: string, args: readonly string[] = [], { codes = [0], cwd }: Call = {}): Promise<Run> {
    this.used.add(command)
    const words = [...command.split(' '), ...args]
    const run = await runEtcdDeploy(words, { cwd: cwd ?? this.site.folder, timeoutMs: 600_000, env: this.#env })
    const output = `${words.join(' ')}:\n${run.stdout}${run.stderr}`
    expect(codes, output).toContain(run.code ?? run.signal)
    for (const secret of Object.values(secrets)) expect(output).not.toContain(secret)
    expect(output, 'an IPv6 address needs brackets before a port').not.toMatch(/::[\da-f]+:\d{4,5}\b/)
    return run
  }

  /** Returns stdout. */
  async run(command: string, args: readonly string[] = [], options: Call = {}): Promise<string> {
    return (await this.call(command, args, options)).stdout
  }

  /** Expects that a command says why it cannot apply, and changes nothing. */
  async expectRefused(command: string, args: readonly string[], reason: RegExp): Promise<void> {
    const before = await this.#traces()
    const { stdout, stderr } = await this.call(command, args, { codes: [2, 3] })
    expect(stdout + stderr, command).toMatch(reason)
    expect(await this.#traces(), command).toEqual(before)
  }

  /** Runs the wrapper of etcdctl that node1 has got. */
  etcdctl(words: string): Promise<string> {
    return hostOutput('node1', `${pathsOf(this.cell).etcdctl} ${words}`)
  }

  /** What a change would alter: the inventory and `pki/`, and the processes and files of the members. */
  async #traces(): Promise<unknown> {
    const { folder } = this.site
    const files = globSync(['inventory.ts', 'pki/**'], { cwd: folder }).filter((each) =>
      statSync(join(folder, each)).isFile(),
    )
    const { unit } = pathsOf(this.cell)
    const script = `systemctl show -p MainPID ${unit}; find /etc/${unit} /etc/systemd/system -type f -exec cksum {} + | sort`
    return [hashOfFiles(files, folder), ...(await Promise.all(this.members.map((host) => hostOutput(host, script))))]
  }
}
