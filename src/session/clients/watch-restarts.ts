import { DeployError, exitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { NodeName } from '#inventory/model.ts'
import { recentlyLost } from '#observe/clients/notes.ts'
import { mayBeProbe } from '#observe/clients/rejected-clients.ts'
import type { WatchedStep } from './before.ts'
import { clientsText, maxShown, rejectedWarning } from './text.ts'
import { noteLost } from './write-notes.ts'

/** The state of one member during a rolling restart. */
export interface RunningMember {
  name: NodeName
  /** When the process started, by the controller's clock. */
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
 *
 * `disruption` describes how the step can lock clients out. `before` has the clients' connections, and the TLS
 * handshakes that the members had rejected, as read before the step.
 */
export function watchRestarts(
  { session, disruption, reading: before }: WatchedStep,
  initialMembers: readonly RunningMember[],
  { isOperation, on: selectedNodes }: { isOperation: boolean; on?: ReadonlySet<NodeName> | undefined },
): ((members: readonly RunningMember[]) => Promise<void>) | undefined {
  // `affects` selects the affected connections. It is set if the step merely takes away an address at which clients
  // connect. Such a client reaches no member that could log a rejection, so there is nothing to watch.
  if (disruption === undefined || disruption.affects !== undefined) return undefined
  // If some members have restarted already, this run resumes an earlier one. It does not pause again for the clients
  // that were reported then. A pause notes their addresses on the hosts (`noteLost`), and `recentlyLost` returns those
  // of the last day.
  const reportedClients = recentlyLost(before)
  const isResumed = initialMembers.some(({ isOutdated }) => !isOutdated)
  const isWatched = ({ address }: { address: string }): boolean => !isResumed || !reportedClients.has(address)
  const connections = before.connections.filter(isWatched)
  if (connections.length === 0) return undefined
  // The baseline: callers that were rejected before the step do not pause the run. It has all rejections by a member's
  // present process. An earlier process may have had the new settings, in an attempt that the user has undone, and
  // the clients that it rejected must pause the run again. So older rejections count only if they look like a health
  // check or a port scan (`mayBeProbe`), and their caller was not reported.
  const ignoredRejections = before.rejections.filter(
    (each) =>
      (mayBeProbe(each) && !reportedClients.has(each.address)) ||
      initialMembers.some(({ name, startedMs }) => name === each.member && each.atMs > startedMs),
  )
  const toRestart = new Set(initialMembers.filter(({ isOutdated }) => isOutdated).map(({ name }) => name))
  const restarted: NodeName[] = []
  // Keep the result: the engine repeats the check after an error, and must get the same error.
  let lastCheck = Promise.resolve()
  return (members) => {
    const done = members.filter(
      ({ name, isOutdated }) => toRestart.has(name) && !isOutdated && !restarted.includes(name),
    )
    const remaining = members.filter(({ name, isOutdated }) => isOutdated && selectedNodes?.has(name) !== false)
    // Do not pause while an unhealthy member has yet to restart, as the restart may repair it.
    if (done.length > 0 && remaining.length > 0 && remaining.every(({ isHealthy }) => isHealthy)) {
      restarted.push(...done.map(({ name }) => name))
      lastCheck = pauseIfRejected(remaining.map(({ name }) => name).join(', '))
    }
    return lastCheck
  }

  async function pauseIfRejected(remaining: string): Promise<void> {
    const { cluster, emit } = session
    const { rejectedAfterRestart } = await import('./after-restart.ts')
    const after = await rejectedAfterRestart(
      session,
      { ...before, connections, rejections: ignoredRejections },
      restarted,
    )
    const rejected = after.rejected.filter(isWatched)
    if (rejected.length === 0) return
    for (const client of rejected.slice(0, maxShown))
      emit({ type: 'warning', ...rejectedWarning(cluster, client, before.connections) })
    const addresses = rejected.map(({ address }) => address)
    await noteLost(session, after.reading, [...new Set([...addresses, ...(isResumed ? reportedClients : [])])])
    emit({ type: 'pause', stage: `the restart of ${restarted.join(', ')}`, message: 'fix the rejected clients' })
    throw new PausedForClients({
      code: 'client-rejected',
      exitCode: exitCode.differs,
      message: `paused before the restart of ${remaining}, because these clients are rejected since the restart of ${restarted.join(', ')}: ${clientsText(cluster, addresses, before.connections)}`,
      next: [
        'to continue, fix these clients, then run the same command again; it does not pause for them a second time',
        ...(isOperation ? [] : [`to go back, undo the edit of the inventory, then run: ${suggest`up`}`]),
      ],
    })
  }
}
