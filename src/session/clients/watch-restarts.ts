import { DeployError, exitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { NodeName } from '#inventory/model.ts'
import type { ClientReading } from '#observe/clients/parse.ts'
import type { WatchedStep } from './before.ts'
import { clientsText, maxShown, rejectedWarning } from './text.ts'
import { noteLost } from './write-notes.ts'

export interface RunningMember {
  name: NodeName
  /** By the controller's clock. */
  startedMs: number
  isHealthy: boolean
  /** The member has yet to restart. */
  isOutdated: boolean
}

/** A rolling restart has paused, so that the remaining members keep serving a client. */
export class PausedForClients extends DeployError {}

/**
 * Returns a check to call between the changes of a step, or undefined if the step needs none. The check throws if a
 * restarted member rejects a known client while other members have yet to restart.
 */
export function watchRestarts(
  { session, cut, reading }: WatchedStep,
  atFirst: readonly RunningMember[],
  { isOperation, on }: { isOperation: boolean; on?: ReadonlySet<NodeName> | undefined },
): ((members: readonly RunningMember[]) => Promise<void>) | undefined {
  // A cut with `hits` only closes endpoints, where no member logs a rejection.
  if (cut === undefined || cut.hits !== undefined || reading.connections.length === 0) return undefined
  if (isResumed(reading, atFirst)) return undefined
  // An earlier process may have had the same settings, in an attempt that the user has undone.
  const rejections = reading.rejections.filter(({ member, atMs }) =>
    atFirst.some(({ name, startedMs }) => name === member && atMs > startedMs),
  )
  const due = new Set(atFirst.filter(({ isOutdated }) => isOutdated).map(({ name }) => name))
  const restarted: NodeName[] = []
  // The engine asks again after an error, and must get the same one.
  let verdict = Promise.resolve()
  return (members) => {
    const done = members.filter(({ name, isOutdated }) => due.has(name) && !isOutdated && !restarted.includes(name))
    restarted.push(...done.map(({ name }) => name))
    const left = members.filter(({ name, isOutdated }) => isOutdated && on?.has(name) !== false)
    // The restart of an unhealthy member may be its repair.
    if (done.length > 0 && left.length > 0 && left.every(({ isHealthy }) => isHealthy))
      verdict = pauseIfRejected(left.map(({ name }) => name).join(', '))
    return verdict
  }

  async function pauseIfRejected(left: string): Promise<void> {
    const { cluster, emit } = session
    const { rejectedAfterRestart } = await import('./after-restart.ts')
    const { rejected, reading: now } = await rejectedAfterRestart(session, { ...reading, rejections }, restarted)
    if (rejected.length === 0) return
    for (const client of rejected.slice(0, maxShown))
      emit({ type: 'warning', ...rejectedWarning(cluster, client, reading.connections) })
    const addresses = rejected.map(({ address }) => address)
    await noteLost(session, now, addresses)
    emit({ type: 'pause', stage: `the restart of ${restarted.join(', ')}`, message: 'fix the rejected clients' })
    throw new PausedForClients({
      code: 'client-rejected',
      exitCode: exitCode.differs,
      message: `paused before the restart of ${left}, because these clients are rejected since the restart of ${restarted.join(', ')}: ${clientsText(cluster, addresses, reading.connections)}`,
      next: [
        'to continue, fix these clients, then run the same command again; it does not pause for them a second time',
        ...(isOperation ? [] : [`to go back, undo the edit of the inventory, then run: ${suggest`up`}`]),
      ],
    })
  }
}

/** An earlier run has restarted only some members, and has named one of these clients. */
function isResumed({ notes, connections, rejections }: ClientReading, members: readonly RunningMember[]): boolean {
  const named = new Set([...notes.values()].flatMap(({ lost }) => lost).map(({ address }) => address))
  return (
    members.some(({ isOutdated }) => !isOutdated) &&
    [...connections, ...rejections].some(({ address }) => named.has(address))
  )
}
