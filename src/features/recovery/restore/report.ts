import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import { backUpAfterRestore, type RestoredBy } from '#features/backups/api.ts'
import { isLarge } from '#features/past/api.ts'
import { countWarnings } from '#inventory/rules/all.ts'
import { highestRevision } from '#observe/data/highest-revision.ts'
import type { ObservedState } from '#observe/state.ts'
import { forgetStopped } from '#session/forget-former-members.ts'
import { reportEndpoints } from '#session/print-cluster.ts'
import type { Session } from '#session/session.ts'
import { keepCopy, type Copy } from '../on-hosts/keep-copy.ts'
import type { Restoration } from './recorded.ts'
import type { Situation } from './situation.ts'

/**
 * Warns about the number of members of the new cluster. If dead hosts leave fewer than three, `reportNewCluster`
 * reports that instead.
 */
export function warnOfCount({ cluster, emit }: Pick<Session, 'cluster' | 'emit'>, deadHosts: Situation['gone']): void {
  const count = cluster.nodes.length
  if (deadHosts.length === 0 || count >= 3)
    for (const message of countWarnings(count)) emit({ type: 'warning', message })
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
