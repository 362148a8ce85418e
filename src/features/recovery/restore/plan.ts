import { suggest, words, type Suggestion } from '#base/suggest.ts'
import { removeFromInventory } from '#editing/remove-nodes.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { backUpAfterRestore, type RestoredBy } from '#features/backups/api.ts'
import { initialCluster } from '#inventory/network/urls.ts'
import { countWarnings } from '#inventory/rules/all.ts'
import { highestRevision } from '#observe/data/highest-revision.ts'
import type { ObservedState } from '#observe/state.ts'
import { recordedOperation } from '#preflight/unfinished.ts'
import { forgetStopped } from '#session/forget-ended.ts'
import { liveRun } from '#session/live-run.ts'
import { beginOperation } from '#session/operation/record.ts'
import type { BeforeRun, Plan } from '#session/operation/run.ts'
import { reportEndpoints } from '#session/print-cluster.ts'
import type { Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { keepCopy } from '../on-hosts/keep-copy.ts'
import { isAmong, namesOf } from './members.ts'
import type { Restoration } from './recorded.ts'
import type { Situation } from './situation.ts'

/** The record of a new or resumed restore or recovery. */
export async function recordOf(
  whole: Session,
  found: BeforeRun,
  { session, clusterId, gone, survivors, earlier, store }: Situation,
  { name, finish, args: own }: Pick<OperationRecord, 'name' | 'finish' | 'args'>,
): Promise<OperationRecord> {
  const before = earlier ?? {
    replaced: await recordedOperation(whole.state, found.observed),
    ...(store === undefined && { hasNewCa: true }),
  }
  const args = { ...before, ...own, clusterId, gone, survivors, members: initialCluster(session.cluster) }
  // Ending members removes the record from their hosts. That must not look as if another controller had finished the
  // operation.
  const { onHosts: _, ...begun } = found.own ?? beginOperation({ name, args, finish }, found.suspended)
  return { ...begun, args, finish }
}

/** The part of the command line that confirms the dead hosts. */
export function goneOption({ gone }: Pick<Situation, 'gone'>): Suggestion {
  return gone.length === 0 ? [] : words`--gone ${namesOf(gone).join(',')}`
}

/** A restore may end the record of another operation, but not while that operation runs. */
export async function refuseLiveRun(session: Session): Promise<void> {
  const other = await liveRun(session)
  if (other !== undefined) throw other
}

/**
 * Writes the record, and deletes the nodes of dead hosts from the inventory. Taking the locks proves that no other run
 * has begun while the user answered the questions.
 */
export function withoutGoneNodes(whole: Session, { session, gone }: Situation): Pick<Plan, 'editInventory'> {
  const { cluster } = session
  const dead = whole.cluster.nodes.filter((node) => isAmong(gone, node))
  const open = { message: `${cluster.file} still has ${namesOf(dead).join(', ')}`, next: 'edit it, then:' }
  return {
    editInventory: (keep) =>
      withLocks(session, async () => {
        const isEdited =
          dead.length === 0 ||
          (await removeFromInventory(whole, dead, (edit) => keep({ edit }), { isConfirmed: true })) === 'edited'
        await keep()
        return isEdited ? { cluster } : { cluster, open }
      }),
  }
}

/** Warns about the size of the new cluster. If dead hosts leave fewer than three members, `reportNewCluster` does. */
export function warnOfCount({ cluster, emit }: Pick<Session, 'cluster' | 'emit'>, gone: Situation['gone']): void {
  const count = cluster.nodes.length
  if (gone.length === 0 || count >= 3) for (const message of countWarnings(count)) emit({ type: 'warning', message })
}

/** Prints what clients and the operator must know about every restored cluster. */
export function reportNewCluster({ cluster, emit }: Session, { gone, rescued, hasNewCa }: Restoration): void {
  reportEndpoints(emit, cluster)
  if (rescued !== undefined)
    emit({
      type: 'note',
      message: `the cluster was formed again without its dead hosts, with the writes that ${rescued.label} has received since the restore`,
    })
  if (hasNewCa === true && cluster.tls.mode !== 'off')
    emit({
      type: 'warning',
      message: `${cluster.pki.dir} did not exist, so the cluster has a new CA: all clients need it, and new certificates`,
      next: [`for each client: ${suggest`certs issue NAME`}`],
    })
  if (gone.length > 0 && cluster.nodes.length < 3)
    emit({
      type: 'note',
      message: `this cluster survives no failure: enter more hosts in the inventory, then run ${suggest`member add NODES`}`,
    })
}

/**
 * Saves the first backup, fetches the promised copy, and reports on the gone hosts. Looks for them again only beside
 * that transfer, as each look costs seconds.
 */
export async function finishOnController(
  { session, missing }: Pick<Situation, 'session' | 'missing'>,
  { copy }: Restoration,
  by: RestoredBy = { request: 'other' },
): Promise<{ saved: string | undefined; ofGone: Problem[] }> {
  await backUpAfterRestore(session, by)
  const looking = forgetStopped(session, copy === undefined ? missing : undefined).catch((error: unknown) => {
    if (!session.signal.aborted) throw error
    return []
  })
  if (copy === undefined) return { saved: undefined, ofGone: await looking }
  const [isSaved, ofGone] = await Promise.all([keepCopy(session, copy), looking])
  return { saved: isSaved ? copy.to : undefined, ofGone }
}

/** Older releases cannot raise the revision. Clients cannot have written this much since the start. */
export function isRaised(revision: number, observed: ObservedState): boolean {
  return highestRevision(observed) > revision + 100_000_000
}
