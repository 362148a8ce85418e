import { combineErrors } from '#base/errors.ts'
import type { Formation } from '#desired/formation.ts'
import { concerns, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { targetProblems } from '#observe/identity.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { decideFormation } from '#preflight/bootstrap-state.ts'
import { checkCrlMatch } from '#preflight/certificates/crl-match.ts'
import { checkPkiMatch } from '#preflight/certificates/pki-match.ts'
import { checkEndedMembers } from '#preflight/members/ended.ts'
import { membershipProblems, versionProblems } from '#preflight/members/membership.ts'
import { notFormed } from '#preflight/not-bootstrapped.ts'
import type { ProviderOptions } from './cluster-change.ts'

/**
 * Decides whether the hosts have a cluster or must bootstrap one. Throws if `pki/`, the hosts or the members do not fit
 * the inventory: the engine asks before every wave, so no certificate is issued for a member or an address that etcd
 * does not know.
 */
export async function fittingFormation(
  change: ProviderOptions,
  { cluster, store, freshToken }: { cluster: Cluster; store: PkiStore | undefined; freshToken: string },
  observed: ObservedState,
): Promise<Formation> {
  const { joins, leaves, mixesReleases, on, may } = change
  const foreign = [...checkPkiMatch(cluster, observed, store), ...checkEndedMembers(observed, store)]
  const others = foreign.length > 0 ? foreign : await checkCrlMatch(cluster, observed, store)
  if (others.length > 0) throw doNotFit('hosts', others)
  const decided = decideFormation(cluster, observed, store?.records.formed, freshToken, joins, on)
  if ('refused' in decided) throw doNotFit('hosts', decided.refused)
  const { formation } = decided
  const check = formation.kind === 'formed' ? membershipProblems : versionProblems
  const misfits = ofTargets(check(cluster, observed, { joins, leaves, mixesReleases }), cluster, change, observed)
  if (misfits.length > 0) throw doNotFit('members', misfits)
  if (formation.kind === 'bootstrap' && may !== 'form') throw notFormed(may === 'change some')
  return formation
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
