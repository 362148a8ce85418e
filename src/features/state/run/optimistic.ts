import type { ExitCode } from '#base/errors.ts'
import type { Connection, Host, RunOptions, RunResult, Script } from '#host/host.ts'
import type { Session } from '#session/session.ts'
import { connected, idIn } from '../hosts/shelves.ts'
import type { SharedStateParts } from './parts.ts'

/**
 * Runs `work` without first checking whether the hosts have a newer shared state (the encrypted copy of `pki/` and the
 * inventory). Instead, the ID of each host's state is read together with the first probe, a script that only reads the
 * host. That saves a round trip if this machine is up to date; the benchmark's row `shared noop` measures the gain.
 *
 * If a host has an unknown state, `work` is aborted before it has used that host's answer or done more than probing.
 * The result is then `outdated`, and the caller must fetch the state and run `work` again.
 */
export async function ifUpToDate(
  session: Session,
  { shelves, replica }: SharedStateParts,
  work: (session: Session) => Promise<ExitCode>,
): Promise<ExitCode | 'outdated'> {
  const outdated = new AbortController()
  const checks = new Map<string, Promise<unknown>>()
  const noteStateId = (host: string, id: string | undefined): void => {
    replica.held.set(host, id)
    if (!replica.knows(id)) outdated.abort(new Error('a host has another shared state'))
  }
  const checkAll = async (): Promise<void> => {
    for (const host of connected(session.connections))
      if (!checks.has(host))
        checks.set(
          host,
          shelves.readIds([host]).then((ids) => ids.forEach((id) => noteStateId(host, id))),
        )
    await Promise.allSettled(checks.values())
    outdated.signal.throwIfAborted()
  }
  const runAndReadId = async (host: Host, blocks: readonly Script[], options: RunOptions): Promise<RunResult> => {
    const result = await host.run([...blocks, shelves.probe], options)
    noteStateId(host.name, idIn(result.blocks[blocks.length]?.stdout ?? ''))
    outdated.signal.throwIfAborted()
    return { ...result, blocks: result.blocks.slice(0, blocks.length) }
  }
  // The first read-only script on a host also reads the ID. Anything else waits until all hosts have been checked.
  const withStateCheck = (host: Host): Host => ({
    ...host,
    run(blocks, options) {
      if (options.isProbe !== true || checks.has(host.name)) return checkAll().then(() => host.run(blocks, options))
      const result = runAndReadId(host, blocks, options)
      checks.set(host.name, result)
      return result
    },
    lock: (...args) => checkAll().then(() => host.lock(...args)),
    stream: (...args) => checkAll().then(() => host.stream(...args)),
  })
  const connections = new Map(
    [...session.connections].map(([name, each]): [string, Connection] => [
      name,
      each.kind === 'connected' ? { ...each, host: withStateCheck(each.host) } : each,
    ]),
  )
  // Hold back the command's output, as it is discarded if the local state turns out to be outdated.
  const answers: string[] = []
  const signal = AbortSignal.any([session.signal, outdated.signal])
  const attempt = work({
    ...session,
    connections,
    signal,
    untilStateIsChecked: checkAll,
    answer: (text) => void answers.push(text),
  })
  await Promise.allSettled([attempt])
  // Check the remaining hosts too: the work may have failed before reading them, as with an outdated operation record.
  await checkAll().catch(() => {})
  if (outdated.signal.aborted) return 'outdated'
  for (const text of answers) session.answer(text)
  return attempt
}
