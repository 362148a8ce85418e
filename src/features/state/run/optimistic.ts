import type { ExitCode } from '#base/errors.ts'
import type { Connection, Host, RunOptions, RunResult, Script } from '#host/host.ts'
import type { Session } from '#session/session.ts'
import { connected, idIn } from '../hosts/shelves.ts'
import type { Parts } from './parts.ts'

/**
 * Runs `work` on the local state at once, and reads the ID on each host together with its first probe. So a run that is
 * up to date needs no further round trip. If a host has another state, `work` is aborted before it has used any answer
 * of that host, or done more than probing. `shared noop` in the benchmark measures what this gains.
 */
export async function ifUpToDate(
  session: Session,
  { shelves, replica }: Parts,
  work: (session: Session) => Promise<ExitCode>,
): Promise<ExitCode | 'outdated'> {
  const outdated = new AbortController()
  const checks = new Map<string, Promise<unknown>>()
  const note = (host: string, id: string | undefined): void => {
    replica.held.set(host, id)
    if (!replica.knows(id)) outdated.abort(new Error('a host has another shared state'))
  }
  const checkAll = async (): Promise<void> => {
    for (const host of connected(session.connections))
      if (!checks.has(host))
        checks.set(
          host,
          shelves.readIds([host]).then((ids) => ids.forEach((id) => note(host, id))),
        )
    await Promise.allSettled(checks.values())
    outdated.signal.throwIfAborted()
  }
  const withId = async (host: Host, blocks: readonly Script[], options: RunOptions): Promise<RunResult> => {
    const result = await host.run([...blocks, shelves.probe], options)
    note(host.name, idIn(result.blocks[blocks.length]?.stdout ?? ''))
    outdated.signal.throwIfAborted()
    return { ...result, blocks: result.blocks.slice(0, blocks.length) }
  }
  const checking = (host: Host): Host => ({
    ...host,
    run(blocks, options) {
      if (options.isProbe !== true || checks.has(host.name)) return checkAll().then(() => host.run(blocks, options))
      const result = withId(host, blocks, options)
      checks.set(host.name, result)
      return result
    },
    lock: (...given) => checkAll().then(() => host.lock(...given)),
    stream: (...given) => checkAll().then(() => host.stream(...given)),
  })
  const connections = new Map(
    [...session.connections].map(([name, each]): [string, Connection] => [
      name,
      each.kind === 'connected' ? { ...each, host: checking(each.host) } : each,
    ]),
  )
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
  // The work may have failed before it has read a host, for example because of an outdated operation record.
  await checkAll().catch(() => {})
  if (outdated.signal.aborted) return 'outdated'
  for (const text of answers) session.answer(text)
  return attempt
}
