import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

import type { Inventory } from '#inventory/define.ts'
import type { NodeName } from '../../test/lab/lab.ts'
import { measure } from '../measure.ts'
import { ownCommand } from '../tools.ts'
import { formats, type ByTools, type Format, type Life, type ToolWork } from './samples.ts'
import type { Size } from './sizes.ts'

export interface Trial {
  size: Size
  /** The directory of the controller. */
  folder: string
  env: Record<string, string>
  snapshot: string
  /** The unpacked release that the cluster begins with. */
  release: { version: string; tarball: string; folder: string }
  say: (line: string) => void
}

interface Row {
  /** Further arguments, which the name of the row leaves out. */
  args?: readonly string[]
  /** Tells rows of the same command apart. */
  about?: string
  byTools?: ByTools
  cwd?: string
  /** The command has no `--json`. */
  isTextOnly?: true
}

/** Runs commands in the directory of a controller, and adds their times to `life`. */
export class Stopwatch {
  readonly trial: Trial
  readonly life: Life
  readonly file: string
  #readings = 0

  constructor(trial: Trial, life: Life) {
    this.life = life
    this.trial = trial
    this.file = join(trial.folder, 'inventory.ts')
  }

  /** Times a command that changes nothing, in both formats. */
  async reads(command: string, row: Row = {}): Promise<void> {
    for (const format of row.isTextOnly ? (['text'] as const) : formats) await this.#time(command, row, format)
  }

  changes(command: string, row: Row = {}): Promise<void> {
    return this.#time(command, row, row.isTextOnly ? 'text' : this.life.format)
  }

  async tool(work: ToolWork, run: () => Promise<unknown>): Promise<void> {
    const begunMs = performance.now()
    await run()
    const seconds = (performance.now() - begunMs) / 1000
    this.life.toolSeconds[work] = seconds
    this.trial.say(`tools, ${work}: ${seconds.toFixed(2)} s`)
  }

  /** Reads the file, because commands edit it too. */
  async inventory(): Promise<Inventory> {
    const url = `${pathToFileURL(this.file).href}?${this.#readings++}`
    return ((await import(url)) as { default: Inventory }).default
  }

  async members(): Promise<NodeName[]> {
    return Object.keys((await this.inventory()).nodes) as NodeName[]
  }

  async write(inventory: Inventory): Promise<void> {
    await writeFile(this.file, `export default ${JSON.stringify(inventory, undefined, 2)}\n`)
  }

  async edit(keys: Partial<Inventory>): Promise<void> {
    await this.write({ ...(await this.inventory()), ...keys })
  }

  async #time(command: string, { args = [], about, byTools, cwd }: Row, format: Format): Promise<void> {
    const { folder, say } = this.trial
    const words = [...command.split(' '), ...(format === 'json' ? ['--json'] : []), ...args]
    const own = ownCommand(words, { folder }, [])
    const output = join(folder, 'output')
    const env = { ...own.env, ...this.trial.env }
    const shell = ['sh', '-c', inDirectory, 'sh', cwd ?? folder, output]
    const name = about === undefined ? command : `${command}: ${about}`
    try {
      const { cost } = await measure({ args: [...shell, ...own.args], env }, folder, 3_600_000)
      this.life.samples.push({ name, format, ...cost, ...(byTools && { byTools }) })
      const { seconds, cpuSeconds, memoryMiB } = cost
      say(`${name}, ${format}: ${seconds.toFixed(2)} s, ${cpuSeconds.toFixed(2)} s of CPU, ${memoryMiB.toFixed(0)} MiB`)
    } catch (error) {
      // A large life takes long, and most later commands still work.
      this.life.failed.push(name)
      say(`${name}, ${format}: failed: ${(error as Error).message}`)
    }
  }
}

/** Exit code 4 passes: the command has done its work, and a busy machine gives it findings. */
const inDirectory = 'cd "$1" && out=$2 && shift 2 && "$@" >"$out" || [ $? = 4 ] || { tail -n 15 "$out"; exit 1; }'
