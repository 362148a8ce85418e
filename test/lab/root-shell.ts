import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import type { Socket } from 'node:net'

import { quote } from '#base/quote.ts'
import { environment, type Ran } from './process.ts'

/** A shell of root in a container, which runs one command after the other, each in a new `sh`. */
export class RootShell {
  hasEnded = false
  readonly #child: ChildProcessWithoutNullStreams
  #stdout = ''
  #stderr = ''
  #exitCode = 0
  #notify = (): void => {}

  constructor(container: string) {
    this.#child = spawn('docker', ['exec', '-i', container, 'sh'], { env: environment })
    this.#child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.#stdout += text
      this.#notify()
    })
    this.#child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr += text
      this.#notify()
    })
    // The host may be down, which `close` reports.
    this.#child.stdin.on('error', () => {})
    this.#child.on('error', (error) => (this.#stderr += error.message))
    this.#child.on('close', (code) => {
      this.hasEnded = true
      this.#exitCode = code === null || code === 0 ? 128 : code
      this.#notify()
    })
  }

  /** If the shell ends first, for example at a reboot, the result has the exit code of `docker exec`. */
  async run(command: string, input = ''): Promise<Ran> {
    const mark = randomUUID()
    this.#stdout = ''
    this.#stderr = ''
    this.#keepProcessAlive('ref')
    this.#child.stdin.write(
      `printf %s ${quote(input)} | sh -c ${quote(command)}; echo "${mark}$?${mark}"; echo ${mark} >&2\n`,
    )
    const isComplete = (): boolean => this.#stdout.includes(`${mark}\n`) && this.#stderr.includes(mark)
    while (!this.hasEnded && !isComplete()) await new Promise<void>((resolve) => (this.#notify = resolve))
    this.#keepProcessAlive('unref')
    const [stdout = '', code = this.#exitCode] = this.#stdout.split(mark)
    return { code: Number(code), stdout, stderr: this.#stderr.split(mark)[0] ?? '' }
  }

  end(): void {
    this.#child.stdin.end()
  }

  #keepProcessAlive(how: 'ref' | 'unref'): void {
    const { stdin, stdout, stderr } = this.#child
    for (const handle of [this.#child, stdin as Socket, stdout as Socket, stderr as Socket]) handle[how]()
  }
}
