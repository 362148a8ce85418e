import { warningOf } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { LocatedRecord } from '#engine/located-record.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { backUpAfterRestore, type RestoredBy } from '#features/backups/api.ts'
import { isLarge } from '#features/past/api.ts'
import { countWarnings } from '#inventory/rules/all.ts'
import { highestRevision } from '#observe/data/highest-revision.ts'
import type { ObservedState } from '#observe/state.ts'
import { forgetStopped, reportFormerMembers } from '#session/forget-former-members.ts'
import { noteSuspended } from '#session/operation/record.ts'
import { reportEndpoints } from '#session/print-cluster.ts'
import type { Session } from '#session/session.ts'
import { patroniRestored } from '../locks/messages.ts'
import { keepCopy, type Copy } from '../on-hosts/keep-copy.ts'
import { isAmong, namesOf } from './members.ts'
import { restorationOf } from './recorded.ts'
import type { Situation } from './situation.ts'

/**
 * Warns about the number of members of the new cluster. If dead hosts leave fewer than three, `reportOpenOperation`
 * reports that instead.
 */
export function warnOfCount({ cluster, emit }: Pick<Session, 'cluster' | 'emit'>, deadHosts: Situation['gone']): void {
  const count = cluster.nodes.length
  if (deadHosts.length === 0 || count >= 3)
    for (const message of countWarnings(count)) emit({ type: 'warning', message })
}

export function restartClientsTask(deadHosts: Situation['gone']): string {
  const restart = 'restart the clients that watch or cache, such as kube-apiserver and its controllers'
  return deadHosts.length === 0
    ? restart
    : `${restart}\nif the members have changed, give all clients the new endpoints: ${suggest`endpoints`}`
}

/** Prints what clients and the operator must know about every restored cluster. */
export function reportNewCluster({ cluster, emit }: Session, record: OperationRecord): void {
  const { rescued, hasNewCa, hasPatroni } = restorationOf(record)
  emit({ type: 'operation-step', operation: record.name, step: 'report' })
  reportEndpoints(emit, cluster)
  if (rescued !== undefined)
    emit({
      type: 'note',
      message: `the cluster was formed again without its dead hosts, with the writes that ${rescued.label} has received since the restore`,
    })
  if (hasNewCa === true && cluster.tls.mode !== 'off') {
    const task = `give each client the new CA and a new certificate: ${suggest`certs issue NAME`}`
    const message = `${cluster.pki.dir} did not exist, so the cluster has a new CA: all clients need it, and new certificates`
    emit({ type: 'warning', message, next: [task], task })
  }
  if (hasPatroni === true) emit(patroniRestored)
}

/** `problems` has a warning for each dead host that may come back, and an error for each that is back. */
export function reportDeadHosts(session: Session, problems: readonly Problem[]): void {
  const task = `keep the dead hosts from starting again\nonce one answers or no longer exists: ${suggest`member remove ADDRESS`}`
  for (const { error } of problems.filter(({ warning }) => warning === true))
    session.emit({ type: 'warning', ...warningOf(error), task })
  reportFormerMembers(
    session,
    problems.filter(({ warning }) => warning !== true),
  )
}

/** Names what is left of the operation: missing members, an edit of the inventory, or an operation that it suspended. */
export function reportOpenOperation({ fullSession, session, gone }: Situation, record: LocatedRecord): void {
  const { cluster, emit } = session
  if (gone.length > 0 && cluster.nodes.length < 3) {
    const task = `enter more hosts in the inventory, then run ${suggest`member add NODES`}`
    emit({ type: 'note', message: 'this cluster survives no failure', task })
  }
  if (record.stays !== true) return noteSuspended(session, record.operation)
  const deadNames = namesOf(fullSession.cluster.nodes.filter((node) => isAmong(gone, node))).join(', ')
  const finish = finishCommand(record.operation)
  emit({
    type: 'warning',
    message: `${cluster.file} still has ${deadNames}, so the operation stays open`,
    next: ['edit it, then:', finish],
    task: `delete ${deadNames} from ${cluster.file}, then: ${finish}`,
  })
}

/**
 * Saves the first backup, downloads `copy`, and checks whether the dead hosts are back (`ofGone`). Connecting to them
 * costs seconds, so those that this run has already waited for are tried again only during a large download.
 */
export async function finishOnController(
  { session, missing }: Pick<Situation, 'session' | 'missing'>,
  copy: Copy | undefined,
  by: RestoredBy = { request: 'other' },
): Promise<{ saved: string | undefined; ofGone: Problem[] }> {
  await backUpAfterRestore(session, by)
  const checkingDeadHosts = forgetStopped(session, copy !== undefined && isLarge(copy.of) ? undefined : missing).catch(
    (error: unknown) => {
      if (!session.signal.aborted) throw error
      return []
    },
  )
  if (copy === undefined) return { saved: undefined, ofGone: await checkingDeadHosts }
  const [isSaved, ofGone] = await Promise.all([keepCopy(session, copy), checkingDeadHosts])
  return { saved: isSaved ? copy.to : undefined, ofGone }
}

/**
 * Whether the restore has raised the revision, which older releases of etcd cannot. It adds a billion or more, whereas
 * the writes since cannot have added a tenth of that.
 */
export function isRaised(revision: number, observed: ObservedState): boolean {
  return highestRevision(observed) > revision + 100_000_000
}
