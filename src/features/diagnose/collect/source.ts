import { StringDecoder } from 'node:string_decoder'

import { DeployError } from '#base/errors.ts'
import { runScript } from '#engine/run-script.ts'
import type { Host, Script } from '#host/host.ts'
import type { Node } from '#inventory/model.ts'

/** A connected host, with the systemd unit, the log and the data directory of its member. */
export interface RecordingSource {
  host: Host
  node: Node
  unit: string
  /** Empty if etcd logs to its standard output. */
  logFile: string
  dataDir: string
  signal: AbortSignal
}

const limitMs = 30_000
const maxBytes = 32 * 2 ** 20

/**
 * Runs a script and streams its output. Logs and the WAL hold keys, values and tokens, so the output does not pass
 * through sudo, which may record it.
 */
export async function readBytes(
  { host, signal: outer }: RecordingSource,
  what: string,
  script: Script,
  onChunk: (chunk: Uint8Array) => void,
): Promise<void> {
  const failure = (answered: string): DeployError =>
    new DeployError({ host: host.name, message: `could not ${what}`, answered })
  const limit = new AbortController()
  // Each chunk of output restarts `timeoutMs`, so this timer limits the total time.
  const timer = setTimeout(() => limit.abort(failure(`no end within ${limitMs / 1000} s`)), limitMs)
  let sizeBytes = 0
  const stdoutTo = (chunk: Uint8Array): void => {
    sizeBytes += chunk.length
    if (sizeBytes > maxBytes) limit.abort(failure('the output is too long'))
    else onChunk(chunk)
  }
  try {
    const signal = AbortSignal.any([outer, limit.signal])
    const { code, stderr } = await runScript(host, script, { what, signal, timeoutMs: limitMs, stdoutTo })
    if (code !== 0) throw failure(stderr)
  } finally {
    clearTimeout(timer)
  }
}

export function readLines(
  source: RecordingSource,
  what: string,
  script: Script,
  onLine: (line: string) => void,
): Promise<void> {
  const decoder = new StringDecoder()
  let rest = ''
  return readBytes(source, what, script, (chunk) => {
    const lines = (rest + decoder.write(chunk)).split('\n')
    rest = (lines.pop() ?? '').slice(0, 8000)
    for (const line of lines) onLine(line.slice(0, 8000))
  })
}
