import { setTimeout as sleep } from 'node:timers/promises'

import { DeployError } from '#base/errors.ts'
import { task } from '#engine/task.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import type { Planning } from '../plan.ts'
import { placeOfData, type Data } from '../restore/data.ts'
import type { Restoration } from '../restore/recorded.ts'
import { toBits } from './current.ts'
import { decideLocks, type LockDecision } from './decide.ts'
import { readLockFacts, type LockFacts } from './facts.ts'
import { lockMessages, patroniRefusal, allComeBack, clientsMessage, patroniWarning } from './messages.ts'
import { vaultWaitS, vaultWarning } from './vault.ts'

/**
 * Reads the facts, and waits while only paused clusters of Patroni are at risk. A paused Patroni leaves its keys when it
 * stops, so only their expiry proves that it has stopped.
 */
export async function lockFactsOnceSettled(
  planning: Planning,
  data: Data,
  time: string | undefined,
  before?: LockDecision,
): Promise<LockFacts> {
  const { emit, signal } = planning.session
  let facts = await readLockFacts(planning, data, time, before?.facts)
  const atRisk = decideLocks(facts).patroniAtRisk
  const waitsS = atRisk.flatMap(({ pausedTtlS }) => pausedTtlS ?? [])
  if (acceptsRisk(before) || waitsS.length === 0 || waitsS.length < atRisk.length) return facts
  const endMs = Date.now() + 1000 * (Math.max(...waitsS) + 3)
  return task(emit, { id: 'patroni', what: 'wait until the keys of the paused Patroni have expired' }, async () => {
    while (decideLocks(facts).patroniAtRisk.length > 0 && Date.now() < endMs) {
      await sleep(2000, undefined, { signal }).catch(() => signal.throwIfAborted())
      facts = await readLockFacts(planning, data, time, facts)
    }
    return facts
  })
}

/**
 * Prints what the decision adds to `before`, and refuses its risks. Only a flag accepts them, because a yes is typed too
 * easily for a loss of the clients' own data. It refuses only while a member serves, so that it never prolongs an outage.
 */
export function refuseRiskyLocks(
  { session, allowsRunningPatroni }: Planning,
  decision: LockDecision,
  before?: LockDecision,
): void {
  const { unread, isServing, present } = decision.facts
  if (unread !== undefined && isServing) throw unread
  for (const message of lockMessages(decision, before)) session.emit(message)
  if (decision.patroniAtRisk.length > 0 && !allowsRunningPatroni)
    throw patroniRefusal(decision.patroniAtRisk, present !== undefined)
}

/** Reads, decides and checks. Call it again after the last question, because locks change hands meanwhile. */
export async function settleLocks(
  planning: Planning,
  data: Data,
  time: string | undefined,
  before?: LockDecision,
): Promise<LockDecision> {
  const decision = decideLocks(await lockFactsOnceSettled(planning, data, time, before))
  refuseRiskyLocks(planning, decision, before)
  return decision
}

/** Returns the part of the last decision that belongs in the record, and leaves a warning if its check could not run. */
export function recordLocks({ leave }: Planning, { facts, recorded }: LockDecision): LockDecision['recorded'] {
  if (facts.unread === undefined || facts.isServing) return recorded
  const { code, host, message, answered } = facts.unread
  const next = 'keep the clients stopped for 5 minutes, until the old locks have expired'
  leave([{ error: new DeployError({ code, host, message, answered, next }), warning: true }])
  return recorded
}

/** For the present data of one side of a divided cluster. Its locks are current, but the clients of the other side must notice. */
export async function renewLocks(
  { session, readLocks, allowsOldLocks, earlier }: Planning,
  data: Data,
): Promise<LockDecision['recorded']> {
  if (allowsOldLocks) return { locks: undefined }
  // The members are stopped already, so this must not refuse.
  const stored = await unlessFailing(session, readLocks(placeOfData(data)))
  if (stored === undefined) session.emit(allComeBack)
  if (stored === undefined || stored.ttls.size === 0) return { locks: undefined }
  const waitS = earlier?.vaultWaitS ?? vaultWaitS(stored)
  if (waitS !== undefined) session.emit(vaultWarning(waitS))
  return { locks: { current: toBits(stored, stored.locks), timeMs: Date.now() }, vaultWaitS: waitS }
}

/** For a run whose data is settled. Repeats the advice, and returns the changes to the record. */
export function resumeLocks(
  { session, allowsOldLocks }: Planning,
  { hasPatroni, onHost }: Restoration,
): Pick<Restoration, 'locks'> {
  session.emit(clientsMessage(session.cluster))
  if (hasPatroni === true) session.emit(patroniWarning('the data has the state of Patroni', false))
  // If the locks on a host can no longer be read, this is the way out. Only one member gets that data.
  if (!allowsOldLocks || onHost === undefined) return {}
  session.emit(allComeBack)
  return { locks: undefined }
}

function acceptsRisk(confirmed: LockDecision | undefined): boolean {
  return confirmed !== undefined && confirmed.patroniAtRisk.length > 0
}
