import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { bytesContent } from '#desired/file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import type { Connection, Fence, RunOptions, Script } from '#host/host.ts'
import { largestState } from '../files.ts'
import type { Holdings, Shelves } from '../sync/survey.ts'

export interface Reach {
  connections: ReadonlyMap<string, Connection>
  signal: AbortSignal
  timeoutMs(host: string): number
  /** Needed to upload. */
  fence?: Fence
}

/** The file of the shared state on each host. */
export class HostShelves implements Shelves {
  readonly probe: Script
  readonly #reach: Reach
  readonly #path: string

  constructor(reach: Reach, path: string) {
    this.#reach = reach
    this.#path = path
    this.probe = { text: readId, args: [path] }
  }

  /** Leaves out hosts that do not answer. The command itself reports them. */
  async readIds(hosts: readonly string[] = connected(this.#reach.connections)): Promise<Holdings> {
    const read = hosts.map(async (host) => {
      // A host that hangs must not hold up `status`. Before a change, its ID is read again with the lock.
      const timeoutMs = Math.min(this.#reach.timeoutMs(host), 20_000)
      return [host, idIn(await this.run(host, 'read the ID of the shared state', this.probe, { timeoutMs }))] as const
    })
    const settled = await Promise.allSettled(read)
    this.#reach.signal.throwIfAborted()
    return new Map(settled.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : [])))
  }

  /** Limits the size and the total time: each chunk extends a command's deadline, so a host could send for ever. */
  async download(host: string): Promise<Buffer> {
    const what = 'fetch the shared state'
    const limit = new AbortController()
    const end = (answered: string): void =>
      limit.abort(new DeployError({ message: `could not ${what}`, host, answered, next: `check ${this.#path} there` }))
    const chunks: Buffer[] = []
    let size = 0
    const stdoutTo = (chunk: Uint8Array): void => {
      size += chunk.length
      if (size <= largestState) chunks.push(Buffer.from(chunk))
      else end('the host has sent more than was asked for')
    }
    const timer = setTimeout(() => end('the host sends too slowly'), 5 * this.#reach.timeoutMs(host))
    const script = { text: 'head -c "$2" -- "$1"', args: [this.#path, String(largestState)] }
    const signal = AbortSignal.any([this.#reach.signal, limit.signal])
    try {
      await this.run(host, what, script, { stdoutTo, signal })
    } finally {
      clearTimeout(timer)
      limit.signal.throwIfAborted()
    }
    return Buffer.concat(chunks)
  }

  async upload(host: string, sealed: Buffer, expected = '', keepsOld = false): Promise<void> {
    const { fence } = this.#reach
    const file = { path: this.#path, content: bytesContent(sealed), mode: 0o600, owner: 'root', group: 'root' }
    const script = { text: store, args: [this.#path, expected, keepsOld ? 'keep' : ''], files: [file] }
    await this.run(host, 'store the shared state', script, fence && { fence })
  }

  async remove(host: string): Promise<void> {
    await this.run(host, 'remove the shared state', { text: remove, args: [this.#path], changes: true })
  }

  async run(host: string, what: string, script: Script, more?: Partial<RunOptions>): Promise<string> {
    const { connections, signal } = this.#reach
    const options = { what, signal, timeoutMs: this.#reach.timeoutMs(host), ...more }
    const result = await runScript(hostOf(connections, host), script, options)
    if (result.code !== 0) throw new DeployError(scriptFailure(host, what, result))
    return result.stdout
  }
}

/** Reads the output of the probe. An answer that is no checksum matches no state, so the file is downloaded. */
export function idIn(stdout: string): string | undefined {
  return stdout === '' ? undefined : (/^[\da-f]{64}(?!\S)/.exec(stdout)?.[0] ?? 'unreadable')
}

export function connected(connections: Reach['connections']): string[] {
  return [...connections].flatMap(([name, { kind }]) => (kind === 'connected' ? [name] : []))
}

const readId = shellFile(import.meta.url, './read-id.sh')
const store = shellFile(import.meta.url, './store.sh')
const remove = shellFile(import.meta.url, './remove.sh')
