import { shellFile } from '#base/shell-file.ts'
import { runScript, type ScriptResult } from '#engine/run-script.ts'
import type { Host, RunOptions, Script } from '#host/host.ts'

/** The exit code with which unless-hanging.sh gives up. */
export const hangCode = 75

/**
 * The seconds without progress after which a command no longer waits for a job of a host. `brief` is for commands that
 * have another host to ask, or something more urgent to do.
 */
export const patienceS = { brief: 10, full: 60 }

/** The cause in a line with which unless-hanging.sh reports that a job has stalled, while it still waits. */
export function stallIn(line: string): string | undefined {
  return /^stalled: ([ -~]{1,500})/.exec(line)?.[1]
}

export function withoutStalls(output: string): string {
  return output.replaceAll(/^stalled: .*\n/gm, '').trim()
}

/**
 * Runs a script that reads the backup directory, and fails after five seconds without progress. A restore lists that
 * directory several times, so for a minute, further calls for this host give the same answer at once.
 */
export async function readUnlessHanging(
  host: Host,
  directory: string,
  { text, args = [] }: Script,
  options: RunOptions,
): Promise<ScriptResult> {
  const known = hangs.get(host)
  if (known !== undefined && performance.now() < known.untilMs) return known.result
  const guarded = `${unlessHanging}\nread_directory() {\n${text}\n}\nunless_hanging "$@"`
  const result = await runScript(
    host,
    { text: guarded, args: ['5', directory, '', 'read_directory', ...args] },
    options,
  )
  if (result.code === hangCode) hangs.set(host, { result, untilMs: performance.now() + 60_000 })
  return result
}

const hangs = new WeakMap<Host, { result: ScriptResult; untilMs: number }>()

const unlessHanging = shellFile(import.meta.url, './unless-hanging.sh')
