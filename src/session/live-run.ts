import { DeployErrors } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { AnotherRun } from '#engine/locks.ts'
import { runScript } from '#engine/run-script.ts'
import { OperationUnfinished } from '#preflight/unfinished.ts'
import { readCommandsToEnd } from './operation/ways-out.ts'
import type { Session } from './session.ts'

/**
 * Improves a refusal that is due to an unfinished operation, a command with several stages that has left its record. If
 * another run is still working on the operation, returns an error that names that run. Otherwise updates the advice to
 * the commands that can work now.
 */
export async function explainUnfinished(session: Session, error: unknown): Promise<unknown> {
  const refusals = unfinishedIn(error)
  if (refusals.length === 0) return error
  for (const { found: unfinished, next } of refusals) {
    if (unfinished !== undefined)
      next.splice(0, next.length, ...(await readCommandsToEnd(session, unfinished.record, unfinished.observed)))
  }
  return (await liveRun(session)) ?? error
}

export function isUnfinished(error: unknown): boolean {
  return unfinishedIn(error).length > 0
}

function unfinishedIn(error: unknown): OperationUnfinished[] {
  return (error instanceof DeployErrors ? error.problems : [error]).filter(
    (each) => each instanceof OperationUnfinished,
  )
}

/**
 * Returns an error that names another run, if one holds the lock of a host now. `fence` has the directory of the locks,
 * and the text that names this run as their holder. An operation also has its record while it runs. Calling it
 * unfinished then would lead the user to cancel or resume it.
 */
export async function liveRun({
  connections,
  fence,
  signal,
}: Pick<Session, 'connections' | 'signal'> & { fence: Pick<Session['fence'], 'dir' | 'holder'> }): Promise<
  AnotherRun | undefined
> {
  const hosts = [...connections.values()].flatMap((each) => (each.kind === 'connected' ? [each.host] : []))
  const otherRuns = await Promise.all(
    hosts.map(async (host) => {
      const options = { what: 'read the holder of the lock', signal, timeoutMs: 10_000 }
      const result = await runScript(host, { text: readHolder, args: [fence.dir] }, options).catch(() => undefined)
      const holder = result?.stdout.trim() ?? ''
      return holder === '' || holder === fence.holder ? [] : [new AnotherRun(host.name, holder)]
    }),
  )
  return otherRuns.flat()[0]
}

const readHolder = shellFile(import.meta.url, './read-lock-holder.sh')
