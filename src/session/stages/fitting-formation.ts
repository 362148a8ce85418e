import { combineErrors, warningOf } from '#base/errors.ts'
import type { Formation } from '#desired/formation.ts'
import type { StageTarget } from '#desired/state.ts'
import type { Preparation } from '#engine/playbook.ts'
import { concerns, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { targetProblems } from '#observe/identity.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { decideFormation } from '#preflight/bootstrap-state.ts'
import { laterCluster } from '#preflight/certificates/later-cluster.ts'
import { checkPkiCurrent } from '#preflight/certificates/pki-current.ts'
import { takeBackAdvice } from '#preflight/certificates/pki-match.ts'
import { checkEndedMembers } from '#preflight/members/ended.ts'
import { membershipProblems, versionProblems } from '#preflight/members/membership.ts'
import { notFormed } from '#preflight/not-bootstrapped.ts'
import { checkUnshared } from '#preflight/unshared.ts'
import { isPartOfRestore, type ProviderOptions } from './cluster-change.ts'

interface Facts {
  cluster: Cluster
  store: PkiStore | undefined
  freshToken: string
  purpose: Preparation<StageTarget>['purpose']
}

/**
 * Decides whether the hosts have a cluster or must bootstrap one. Throws if `pki/`, the hosts or the members do not fit
 * the inventory: the engine asks before every wave, so no certificate is issued for a member or an address that etcd
 * does not know. A run that writes no files only warns if `pki/` is not current.
 */
export async function fittingFormation(
  change: ProviderOptions,
  { cluster, store, freshToken, purpose }: Facts,
  observed: ObservedState,
): Promise<{ formation: Formation; isPkiCurrent: boolean }> {
  const { joins, leaves, mixesReleases, on, scope, emit } = change
  for (const { error } of checkUnshared(cluster, observed)) {
    if (needsSharing(change, purpose)) throw error
    emit({ type: 'warning', ...warningOf(error) })
  }
  const needsPki = scope.checks.includes('new files')
  const mismatches = await checkPkiCurrent(cluster, observed, store)
  const others = [...(needsPki ? mismatches : []), ...checkEndedMembers(observed, store)]
  if (others.length > 0) throw doNotFit('hosts', others)
  const [mismatch] = mismatches
  if (mismatch !== undefined) emit({ type: 'warning', ...warningOf(mismatch.error) })
  const later = laterCluster(cluster, observed, store)
  const formed = (needsPki ? undefined : later) ?? store?.records.formed
  const decided = decideFormation(cluster, observed, formed, freshToken, joins, { on, local: change.recorded })
  if ('refused' in decided) {
    if (later !== undefined && needsPki) for (const { error } of decided.refused) error.next.push(takeBackAdvice())
    throw doNotFit('hosts', decided.refused)
  }
  const { formation } = decided
  const check = formation.kind === 'formed' ? membershipProblems : versionProblems
  const misfits = ofTargets(check(cluster, observed, { joins, leaves, mixesReleases }), cluster, change, observed)
  if (misfits.length > 0) throw doNotFit('members', misfits)
  if (formation.kind === 'bootstrap' && !scope.writes.includes('new cluster'))
    throw notFormed(scope.writes.includes('inventory'))
  return { formation, isPkiCurrent: mismatch === undefined }
}

/** Repairs and unattended renewals must not fail for it, and neither must an `up` that has nothing to change. */
function needsSharing(change: ProviderOptions, purpose: Facts['purpose']): boolean {
  const { scope, joins, leaves, renewal } = change
  const isRepair = isPartOfRestore(change) || (joins ?? leaves) !== undefined
  const isUnattended = renewal?.lastThird === true || renewal?.withinDays !== undefined
  if (!scope.writes.includes('files') || isRepair || isUnattended) return false
  return !scope.writes.includes('inventory') || purpose === 'apply'
}

/**
 * With `--on`, only the members that are changed must match the inventory. All must run the release that it names, as
 * files are written for that release.
 */
function ofTargets(
  problems: Problem[],
  cluster: Cluster,
  { on, leaves, mixesReleases }: ProviderOptions,
  observed: ObservedState,
): Problem[] {
  if (on === undefined) return problems
  // A member may be removed because it cannot be identified.
  const unclear = leaves === undefined ? targetProblems(cluster, observed, on) : []
  const found = [unclear, problems.filter((problem) => concerns(problem, on))]
  return found.find((each) => each.length > 0) ?? versionProblems(cluster, observed, { mixesReleases })
}

function doNotFit(who: 'hosts' | 'members', problems: readonly Problem[]): Error {
  const errors = problems.map(({ error }) => error)
  return combineErrors(errors, `${errors.length} ${who} do not match this inventory; nothing was changed`)
}
