import { combineErrors, warningOf } from '#base/errors.ts'
import type { BootstrapState } from '#desired/formation.ts'
import type { StageTarget } from '#desired/state.ts'
import type { Preparation } from '#engine/playbook.ts'
import { concerns, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { targetProblems } from '#observe/identity.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { decideBootstrapState } from '#preflight/bootstrap-state.ts'
import { laterCluster } from '#preflight/certificates/later-cluster.ts'
import { checkPkiCurrent } from '#preflight/certificates/pki-current.ts'
import { takeBackAdvice } from '#preflight/certificates/pki-match.ts'
import { checkFormerMembers } from '#preflight/members/former-members.ts'
import { membershipProblems, versionProblems } from '#preflight/members/membership.ts'
import { notBootstrapped } from '#preflight/not-bootstrapped.ts'
import { checkUnshared } from '#preflight/unshared.ts'
import { isPartOfRestore, type ProviderOptions } from './cluster-change.ts'

interface Facts {
  cluster: Cluster
  store: PkiStore | undefined
  freshToken: string
  purpose: Preparation<StageTarget>['purpose']
}

/**
 * Decides whether the hosts have a cluster or must bootstrap one, and returns that as `formation`. Throws if `pki/`,
 * the hosts or the members do not match the inventory. This runs before every batch of changes, so no certificate is
 * issued for a member or an address that etcd does not know.
 *
 * `change.scope` says what the run checks and may write. If it makes no new files from `pki/`, an outdated `pki/` is
 * only a warning, and `isPkiCurrent` is false.
 */
export async function decideFittingBootstrapState(
  change: ProviderOptions,
  { cluster, store, freshToken, purpose }: Facts,
  observed: ObservedState,
): Promise<{ formation: BootstrapState; isPkiCurrent: boolean }> {
  const { joins, leaves, mixesReleases, on: selectedNodes, scope, emit } = change
  // The hosts may keep a copy of `pki/` for other administrators. An inventory without the key `state` would leave that
  // copy outdated.
  for (const { error } of checkUnshared(cluster, observed)) {
    if (mustUpdateSharedCopy(change, purpose)) throw error
    emit({ type: 'warning', ...warningOf(error) })
  }
  const needsPki = scope.checks.includes('new files')
  const pkiProblems = await checkPkiCurrent(cluster, observed, store)
  const refusals = [...(needsPki ? pkiProblems : []), ...checkFormerMembers(observed, store)]
  if (refusals.length > 0) throw mismatchError('hosts', refusals)
  const [pkiProblem] = pkiProblems
  if (pkiProblem !== undefined) emit({ type: 'warning', ...warningOf(pkiProblem.error) })
  // The hosts' cluster may be newer than the one that `pki/` has recorded (`formed`), as after a restore from another
  // machine. A run that does not need `pki/` accepts that cluster. Any other run goes by the recorded one.
  const newerCluster = laterCluster(cluster, observed, store)
  const bootstrap = (needsPki ? undefined : newerCluster) ?? store?.records.formed
  const decided = decideBootstrapState(cluster, observed, bootstrap, freshToken, joins, {
    on: selectedNodes,
    local: change.recorded,
  })
  if ('refused' in decided) {
    if (newerCluster !== undefined && needsPki)
      for (const { error } of decided.refused) error.next.push(takeBackAdvice())
    throw mismatchError('hosts', decided.refused)
  }
  const { formation } = decided
  // An existing cluster (`formed`) has a member list to compare. Before a bootstrap, only the releases can differ.
  const check = formation.kind === 'formed' ? membershipProblems : versionProblems
  const memberProblems = problemsOfSelectedNodes(
    check(cluster, observed, { joins, leaves, mixesReleases }),
    cluster,
    change,
    observed,
  )
  if (memberProblems.length > 0) throw mismatchError('members', memberProblems)
  if (formation.kind === 'bootstrap' && !scope.writes.includes('new cluster'))
    throw notBootstrapped(scope.writes.includes('inventory'))
  return { formation, isPkiCurrent: pkiProblem === undefined }
}

/**
 * Whether the run must be refused if it would not update the hosts' shared copy of `pki/`. That is only a warning for
 * repairs, for unattended renewals, and for an `up` that has nothing to change.
 */
function mustUpdateSharedCopy(change: ProviderOptions, purpose: Facts['purpose']): boolean {
  const { scope, joins, leaves, renewal } = change
  const isRepair = isPartOfRestore(change) || (joins ?? leaves) !== undefined
  // These renewals select certificates by their age, as scheduled jobs do.
  const isUnattended = renewal?.lastThird === true || renewal?.withinDays !== undefined
  if (!scope.writes.includes('files') || isRepair || isUnattended) return false
  return !scope.writes.includes('inventory') || purpose === 'apply'
}

/**
 * With `--on`, only the members that are changed must match the inventory. All must run the release that it names, as
 * files are written for that release.
 */
function problemsOfSelectedNodes(
  problems: Problem[],
  cluster: Cluster,
  { on: selectedNodes, leaves, mixesReleases }: ProviderOptions,
  observed: ObservedState,
): Problem[] {
  if (selectedNodes === undefined) return problems
  // Skip this check for a removal: the user may be removing the member because it cannot be identified.
  const identityProblems = leaves === undefined ? targetProblems(cluster, observed, selectedNodes) : []
  const problemGroups = [identityProblems, problems.filter((problem) => concerns(problem, selectedNodes))]
  return problemGroups.find((each) => each.length > 0) ?? versionProblems(cluster, observed, { mixesReleases })
}

function mismatchError(who: 'hosts' | 'members', problems: readonly Problem[]): Error {
  const errors = problems.map(({ error }) => error)
  return combineErrors(errors, `${errors.length} ${who} do not match this inventory; nothing was changed`)
}
