import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'

import { engineAnswers } from '../lab/docker.ts'
import { describePlan, enginePlan } from '../lab/engine.ts'
import { allHosts, isHostName, labNumber } from '../lab/hosts.ts'
import { LabError, mustRun } from '../lab/process.ts'
import { defaultSuite, type Suite } from '../lab/suites.ts'

const labProgram = join(import.meta.dirname, '../lab/main.ts')
const freezeProgram = join(import.meta.dirname, '../lab/freeze-members.ts')

/** Tests wait much, so two labs run side by side, unless LAB names one. More would make a small machine miss deadlines. */
export const labNumbers = process.env['LAB'] ? [labNumber] : [1, 2]

/** The labs of one run of tests. At its end, also after Ctrl-C, only the hosts and the engine that existed before remain. */
export class Labs {
  readonly numbers: readonly number[]
  readonly #hosts: number
  readonly #hostsBefore = new Map<number, string[]>()
  #hadEngine = true

  constructor({ labs, hosts }: { labs: readonly number[]; hosts: number }) {
    this.numbers = labs
    this.#hosts = hosts
    process.on('exit', () => this.cleanUp())
  }

  /** Returns why this machine cannot run tests on a lab. Changes and downloads nothing. */
  decide(say: (line: string) => void): string | undefined {
    try {
      const plan = enginePlan()
      const changes = describePlan(plan)
      const why = plan.noRoute ?? inotifyProblem(this.numbers.length * this.#hosts)
      if (why === undefined && changes !== undefined) say(`The tests will ${changes}.`)
      return why
    } catch (error) {
      if (error instanceof LabError) return error.message
      throw error
    }
  }

  /** Starts the hosts. Returns the reason if the tests cannot use them. */
  async start(): Promise<string | undefined> {
    this.#hadEngine = await engineAnswers()
    for (const lab of this.numbers)
      this.#hostsBefore.set(lab, this.#hadEngine ? [...(await readLabHosts(lab)).keys()] : [])
    await this.useSuite(defaultSuite)
    // For example, the tests may run in a container that only has the socket of the engine.
    const addresses = [...(await readLabHosts(this.numbers[0] ?? 1)).values()]
    const answered = await Promise.all(addresses.map(answers))
    return answered.includes(true) ? undefined : 'this machine has no route to the addresses of containers'
  }

  /** Gives all labs hosts of this release of Debian. One lab follows the other, as the first builds the base image. */
  async useSuite(suite: Suite): Promise<void> {
    for (const lab of this.numbers) await labCommand(lab, ['up', '--hosts', String(this.#hosts), '--suite', suite])
  }

  /** Synchronous, as it also runs at the exit of the process. */
  cleanUp(): void {
    for (const [lab, before] of this.#hostsBefore) {
      this.#hostsBefore.delete(lab)
      const engine = !this.#hadEngine && this.#hostsBefore.size === 0 ? ['--engine'] : []
      const added = allHosts.filter((name) => !before.includes(name))
      const options = { env: { ...process.env, LAB: String(lab) }, stdio: 'inherit' } as const
      if (added.length > 0)
        spawnSync(process.execPath, [labProgram, 'down', ...(before.length === 0 ? engine : added)], options)
      // The hosts that remain may have the demo's cluster.
      if (before.length > 0) spawnSync(process.execPath, [freezeProgram, '--thaw'], options)
    }
  }
}

/** A process belongs to one lab, so commands for the others run in a process of their own. */
export function labCommand(lab: number, args: readonly string[]): Promise<string> {
  return mustRun(process.execPath, [labProgram, ...args], { env: { LAB: String(lab) } })
}

/**
 * Each file of tests resets only the hosts that it needs. On the others, members would keep connecting to their former peers: `status`
 * reports them as rejected clients, and their attempts can overload the machine.
 */
export function freezeMembers(lab: number): Promise<string> {
  return mustRun(process.execPath, [freezeProgram], { env: { LAB: String(lab) } })
}

/** A host with etcd uses 6 instances when it is idle, and the machine needs its own. Linux allows 128 by default. */
function inotifyProblem(hosts: number): string | undefined {
  const allowed = Number(readFileSync('/proc/sys/fs/inotify/max_user_instances', 'utf8'))
  if (allowed >= 8 * hosts + 64) return undefined
  return `${allowed} inotify instances are too few for ${hosts} hosts: run sudo sysctl fs.inotify.max_user_instances=1024`
}

/** Returns the existing hosts with their addresses. */
async function readLabHosts(lab: number): Promise<Map<string, string>> {
  const rows = (await labCommand(lab, ['status'])).split('\n').map((line) => line.split(/ +/))
  return new Map(rows.flatMap(([name = '', , , address = '']) => (isHostName(name) ? [[name, address]] : [])))
}

function answers(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: address, port: 22, timeout: 5000 })
    const end = (answer: boolean) => {
      socket.destroy()
      resolve(answer)
    }
    socket.once('connect', () => end(true))
    socket.once('timeout', () => end(false))
    socket.once('error', () => end(false))
  })
}
