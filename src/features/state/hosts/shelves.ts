import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { bytesContent } from '#desired/file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import type { Connection, Fence, RunOptions, Script } from '#host/host.ts'
import { largestState } from '../files.ts'
import type { StateIdsByHost, StateFileTransfer } from '../sync/survey.ts'

/** What is needed to run scripts on the hosts. */
export interface StateHostAccess {
  connections: ReadonlyMap<string, Connection>
  signal: AbortSignal
  timeoutMs(host: string): number
  /** Identifies this run's lock on the hosts, which an upload checks. */
  fence?: Fence
}

/**
 * Reads, uploads and removes the file of the shared state (the encrypted `pki/` and inventory) on each host. The ID of
 * a state is the SHA-256 of that file.
 */
export class HostStateFiles implements StateFileTransfer {
  /** The script that prints the ID, or nothing if the host has no state. */
  readonly probe: Script
  readonly #reach: StateHostAccess
  readonly #path: string

  constructor(reach: StateHostAccess, path: string) {
    this.#reach = reach
    this.#path = path
    this.probe = { text: readId, args: [path] }
  }

  /** Reads the ID of each host's state. It leaves out hosts that do not answer, which the command itself reports. */
  async readIds(hosts: readonly string[] = connected(this.#reach.connections)): Promise<StateIdsByHost> {
    const read = hosts.map(async (host) => {
      // Use a short timeout, so that a hanging host does not hold up `status`. Before a change, the ID is read again
      // under the lock.
      const timeoutMs = Math.min(this.#reach.timeoutMs(host), longestIdReadMs)
      return [host, idIn(await this.run(host, 'read the ID of the shared state', this.probe, { timeoutMs }))] as const
    })
    const settled = await Promise.allSettled(read)
    this.#reach.signal.throwIfAborted()
    return new Map(settled.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : [])))
  }

  /**
   * Downloads a host's state, with limits on size and total time. The usual timeout restarts with each chunk of output,
   * so a host could otherwise send for ever.
   */
  async download(host: string): Promise<Buffer> {
    const what = 'fetch the shared state'
    const limit = new AbortController()
    const abortWith = (answered: string): void =>
      limit.abort(new DeployError({ message: `could not ${what}`, host, answered, next: `check ${this.#path} there` }))
    const chunks: Buffer[] = []
    let size = 0
    const stdoutTo = (chunk: Uint8Array): void => {
      size += chunk.length
      if (size <= largestState) chunks.push(Buffer.from(chunk))
      else abortWith('the host has sent more than was asked for')
    }
    const timer = setTimeout(
      () => abortWith('the host sends too slowly'),
      downloadTimeoutFactor * this.#reach.timeoutMs(host),
    )
    const script = { text: 'head -c "$2" -- "$1"', args: [this.#path, String(largestState)] }
    const signal = AbortSignal.any([this.#reach.signal, limit.signal])
    try {
      await this.run(host, what, script, { stdoutTo, signal })
    } finally {
      clearTimeout(timer)
      // If one of the limits has ended the download, report that instead of the aborted command.
      limit.signal.throwIfAborted()
    }
    return Buffer.concat(chunks)
  }

  /**
   * Replaces the host's file with `sealed`, an encrypted state, provided that the file still has the ID `expected` or
   * is missing. With `keepsOld`, the old file stays under another name.
   */
  async upload(host: string, sealed: Buffer, expected = '', keepsOld = false): Promise<void> {
    const { fence } = this.#reach
    const file = { path: this.#path, content: bytesContent(sealed), mode: 0o600, owner: 'root', group: 'root' }
    const script = { text: store, args: [this.#path, expected, keepsOld ? 'keep' : ''], files: [file] }
    await this.run(host, 'store the shared state', script, fence && { fence })
  }

  async remove(host: string): Promise<void> {
    await this.run(host, 'remove the shared state', { text: remove, args: [this.#path], changes: true })
  }

  /** Runs a script on a host, and returns its output. Throws if it fails. */
  async run(host: string, what: string, script: Script, more?: Partial<RunOptions>): Promise<string> {
    const { connections, signal } = this.#reach
    const options = { what, signal, timeoutMs: this.#reach.timeoutMs(host), ...more }
    const result = await runScript(hostOf(connections, host), script, options)
    if (result.code !== 0) throw new DeployError(scriptFailure(host, what, result))
    return result.stdout
  }
}

/**
 * Reads the output of `probe`. Output that is no checksum gives an ID that no state has, so the caller downloads the
 * file.
 */
export function idIn(stdout: string): string | undefined {
  return stdout === '' ? undefined : (/^[\da-f]{64}(?!\S)/.exec(stdout)?.[0] ?? 'unreadable')
}

export function connected(connections: StateHostAccess['connections']): string[] {
  return [...connections].flatMap(([name, { kind }]) => (kind === 'connected' ? [name] : []))
}

const longestIdReadMs = 20_000

/** A whole download may take this many times as long as an ordinary command. */
const downloadTimeoutFactor = 5

const readId = shellFile(import.meta.url, './read-id.sh')
const store = shellFile(import.meta.url, './store.sh')
const remove = shellFile(import.meta.url, './remove.sh')
