import { DeployError } from '#base/errors.ts'
import { wait } from '#base/wait.ts'
import { task } from '#engine/task.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import { locationOfData, type Data } from '../restore/data.ts'
import type { Restoration } from '../restore/recorded.ts'
import { leaveUrgentTasks } from '../restore/tasks.ts'
import type { LockContext } from './context.ts'
import { toBits } from './current.ts'
import { decideLocks, type LockDecision } from './decide.ts'
import { readLockFacts, type LockFacts } from './facts.ts'
import { lockMessages, patroniRefusal, allComeBack, clientsMessage, patroniWarning } from './messages.ts'
import { vaultWaitS, vaultWarning } from './vault.ts'

/**
 * Reads the facts about the clients' locks (keys with a short lease) in the data that will be restored. `time` is when
 * the cluster had that data, and `before` is an earlier decision of this run.
 *
 * Patroni, which manages the failover of PostgreSQL, must not run during a restore: older state can make it promote a
 * replica that lags. A paused Patroni leaves its keys behind when it stops, so only their expiry proves that it has
 * stopped. If all Patroni clusters at risk are paused, this waits for that expiry.
 */
export async function lockFactsOnceSettled(
  context: LockContext,
  data: Data,
  time: string | undefined,
  before?: LockDecision,
): Promise<LockFacts> {
  const { emit, signal } = context.session
  let facts = await readLockFacts(context, data, time, before?.facts)
  const atRisk = decideLocks(facts).patroniAtRisk
  const pausedTtlsS = atRisk.flatMap(({ pausedTtlS }) => pausedTtlS ?? [])
  const areAllPaused = pausedTtlsS.length > 0 && pausedTtlsS.length === atRisk.length
  if (acceptsRisk(before) || !areAllPaused) return facts
  const endMs = Date.now() + 1000 * (Math.max(...pausedTtlsS) + expiryMarginS)
  return task(emit, { id: 'patroni', what: 'wait until the keys of the paused Patroni have expired' }, async () => {
    while (decideLocks(facts).patroniAtRisk.length > 0 && Date.now() < endMs) {
      await wait(2000, signal)
      facts = await readLockFacts(context, data, time, facts)
    }
    return facts
  })
}

/**
 * Prints the messages that are new since the decision `before`, and refuses in two cases:
 * - The locks in the data cannot be read (`unread` is the error), and the old cluster still serves. If it is down, the
 *   restore goes on, so that the outage is not prolonged.
 * - Patroni may be running. PostgreSQL can then lose rows, so it takes a flag to accept that, not just a yes.
 */
export function refuseRiskyLocks(
  { session, allowsRunningPatroni }: LockContext,
  decision: LockDecision,
  before?: LockDecision,
): void {
  const { unread, isServing, present: liveLocks } = decision.facts
  if (unread !== undefined && isServing) throw unread
  for (const message of lockMessages(decision, before)) session.emit(message)
  if (decision.patroniAtRisk.length > 0 && !allowsRunningPatroni)
    throw patroniRefusal(decision.patroniAtRisk, liveLocks !== undefined)
}

/**
 * Decides which locks stay in the restored data, and refuses if that is risky. Call it again after the last question to
 * the user, because locks change hands meanwhile.
 */
export async function settleLocks(
  context: LockContext,
  data: Data,
  time: string | undefined,
  before?: LockDecision,
): Promise<LockDecision> {
  const decision = decideLocks(await lockFactsOnceSettled(context, data, time, before))
  refuseRiskyLocks(context, decision, before)
  return decision
}

/**
 * Returns the part of the last decision that is stored so that the restore can be resumed. If the restore goes on
 * although the locks could not be read, this also leaves the user a task.
 */
export function recordLocks({ session }: LockContext, { facts, recorded }: LockDecision): LockDecision['recorded'] {
  if (facts.unread === undefined || facts.isServing) return recorded
  const { code, host, message, answered } = facts.unread
  const next = 'keep the clients stopped for 5 minutes, until the old locks have expired'
  leaveUrgentTasks(session, [{ error: new DeployError({ code, host, message, answered, next }), warning: true }])
  return recorded
}

/**
 * Decides the locks when the data comes from one side of a cluster that has split in two. All its locks are up to date
 * and stay, but under new leases, so that the clients of the other side notice the restore.
 */
export async function renewLocks(
  { session, readLocks, allowsOldLocks, earlier }: LockContext,
  data: Data,
): Promise<LockDecision['recorded']> {
  if (allowsOldLocks) return { locks: undefined }
  // The members are stopped already, so this must not refuse.
  const stored = await unlessFailing(session, readLocks(locationOfData(data)))
  if (stored === undefined) session.emit(allComeBack)
  if (stored === undefined || stored.ttls.size === 0) return { locks: undefined }
  // If Vault holds a lock, etcd must stay down until Vault has stepped down, or it could write secrets with a key that
  // the data lacks. Keep the waiting time of an interrupted run (`earlier`), if there is one.
  const waitS = earlier?.vaultWaitS ?? vaultWaitS(stored)
  if (waitS !== undefined) session.emit(vaultWarning(waitS))
  return { locks: { current: toBits(stored, stored.locks), timeMs: Date.now() }, vaultWaitS: waitS }
}

/**
 * For a resumed restore whose data is already chosen. Repeats the advice about clients, and returns the changes to the
 * stored decision. `onHost` is set if the data lies on a host instead of this machine. In the result, `locks:
 * undefined` means that all locks come back unchanged.
 */
export function resumeLocks(
  { session, allowsOldLocks }: LockContext,
  { hasPatroni, onHost }: Restoration,
): Pick<Restoration, 'locks'> {
  session.emit(clientsMessage(session.cluster))
  if (hasPatroni === true) session.emit(patroniWarning('the data has the state of Patroni', false))
  // `--allow-old-locks` is the way out if the locks in the data on a host can no longer be read. The decision may still
  // change in that case, because only one member is restored from that data, and the others copy it.
  if (!allowsOldLocks || onHost === undefined) return {}
  session.emit(allComeBack)
  return { locks: undefined }
}

const expiryMarginS = 3

/** An earlier decision with this risk was not refused, so the user has accepted the risk. */
function acceptsRisk(confirmed: LockDecision | undefined): boolean {
  return confirmed !== undefined && confirmed.patroniAtRisk.length > 0
}
