import { DeployError, exitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { NodeName } from '#inventory/model.ts'
import { recentlyLost } from '#observe/clients/notes.ts'
import { mayBeProbe } from '#observe/clients/rejected-clients.ts'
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
  if (cut === undefined || cut.hits !== undefined) return undefined
  const named = recentlyLost(reading)
  const isResumed = atFirst.some(({ isOutdated }) => !isOutdated)
  const isWatched = ({ address }: { address: string }): boolean => !isResumed || !named.has(address)
  const connections = reading.connections.filter(isWatched)
  if (connections.length === 0) return undefined
  // An earlier process may have had the same settings, in an attempt that the user has undone. So it excuses only monitors.
  const rejections = reading.rejections.filter(
    (each) =>
      (mayBeProbe(each) && !named.has(each.address)) ||
      atFirst.some(({ name, startedMs }) => name === each.member && each.atMs > startedMs),
  )
  const due = new Set(atFirst.filter(({ isOutdated }) => isOutdated).map(({ name }) => name))
  const restarted: NodeName[] = []
  // The engine asks again after an error, and must get the same one.
  let verdict = Promise.resolve()
  return (members) => {
    const done = members.filter(({ name, isOutdated }) => due.has(name) && !isOutdated && !restarted.includes(name))
    const left = members.filter(({ name, isOutdated }) => isOutdated && on?.has(name) !== false)
    // The restart of an unhealthy member may be its repair.
    if (done.length > 0 && left.length > 0 && left.every(({ isHealthy }) => isHealthy)) {
      restarted.push(...done.map(({ name }) => name))
      verdict = pauseIfRejected(left.map(({ name }) => name).join(', '))
    }
    return verdict
  }

  async function pauseIfRejected(left: string): Promise<void> {
    const { cluster, emit } = session
    const { rejectedAfterRestart } = await import('./after-restart.ts')
    const after = await rejectedAfterRestart(session, { ...reading, connections, rejections }, restarted)
    const rejected = after.rejected.filter(isWatched)
    if (rejected.length === 0) return
    for (const client of rejected.slice(0, maxShown))
      emit({ type: 'warning', ...rejectedWarning(cluster, client, reading.connections) })
    const addresses = rejected.map(({ address }) => address)
    await noteLost(session, after.reading, [...new Set([...addresses, ...(isResumed ? named : [])])])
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
