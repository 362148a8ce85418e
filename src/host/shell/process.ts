import type { Readable, Writable } from 'node:stream'

/** A started command: an ssh2 channel, an `ssh` process, or a local shell in tests. */
export interface Process {
  stdin: Writable
  stdout: Readable
  stderr: Readable
  ended: Promise<Ending>
  /** Resolves when the connection can send more without queueing, as keep-alives must not wait behind an upload. */
  uplink(): Promise<void>
  /** Announces an upload that the command reads more slowly than a fast link delivers it. */
  expectSlowReading?(): void
  close(): void
  /** Kills the command, as far as the connection allows. */
  kill(): void
}

export type Ending =
  | { kind: 'exit'; code: number }
  | { kind: 'signal'; signal: string }
  | { kind: 'lost'; error: Error | undefined }

/** Writes with backpressure. Resolves to false if the process ended before it had read everything. */
export async function write(process: Process, bytes: Uint8Array): Promise<boolean> {
  await process.uplink()
  if (process.stdin.destroyed || !process.stdin.writable) return false
  if (process.stdin.write(bytes)) return true
  const { promise, resolve } = Promise.withResolvers<boolean>()
  const drained = (): void => resolve(true)
  process.stdin.once('drain', drained)
  void process.ended.then(() => resolve(false))
  const taken = await promise
  process.stdin.off('drain', drained)
  return taken
}
