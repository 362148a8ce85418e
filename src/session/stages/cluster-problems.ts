import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { concerns, noteOn, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { setAsideAt } from '#observe/data/archived-data.ts'
import { reachedHosts, withHost, type ObservedState } from '#observe/state.ts'
import type { RemovedHost } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { checkCopiedData } from '#preflight/data/copied.ts'
import { checkWritableData } from '#preflight/data/renamable.ts'
import { preflight } from '#preflight/hosts.ts'
import { formerMemberWarnings, returnedNodes } from '#preflight/members/former-members.ts'
import { leftOutMembers } from '#preflight/members/left-out.ts'
import { pendingCleanupProblems } from '#preflight/members/pending-cleanup.ts'
import { missingUnits } from '#preflight/missing-unit.ts'
import { checkStartQuorum } from '#preflight/quorum/start.ts'
import { quotaProblems } from '#preflight/quota.ts'
import { releaseProblems } from '#preflight/releases/problems.ts'
import { requiredUnitProblems } from '#preflight/required-units.ts'
import { operationNode, withSuspended } from '#preflight/typed-operation.ts'
import { checkUnfinished, unfinishedOperation } from '#preflight/unfinished.ts'
import { writtenProblems } from '#preflight/written-settings.ts'
import { isPartOfRestore, type ProviderOptions } from './cluster-change.ts'
import { holdProblems } from './held-hosts.ts'

interface PkiFacts {
  store: PkiStore | undefined
  /** The cluster exists already, according to `pki/` or its hosts. */
  isFormed: boolean
  /** Removed members whose hosts are not cleaned up yet. */
  left: readonly RemovedHost[]
}

/**
 * Returns the reasons to refuse a run, and its warnings, as far as they depend only on the hosts and on `pki/`, not on
 * the desired files. `change` describes the run: which member `joins` or `leaves`, which snapshot it `restores`.
 * `scope.checks` selects optional checks: `new files` if the run writes the members' files, `present files` if it
 * starts them with those that they have, and `whole cluster` for leftovers of earlier members and clusters.
 */
export function clusterProblems(
  change: ProviderOptions,
  { cluster, store, isFormed, left: pendingCleanups }: PkiFacts & { cluster: Cluster },
  observedWithLeaver: ObservedState,
): Problem[] {
  const { recorded, operation, joins, on: selectedNodes } = change
  const checks = new Set(change.scope.checks)
  const observed = withoutRemoved(cluster, change, observedWithLeaver)
  // Ignore the operation record of a host that was declared dead and is back: `recover` has ended that operation.
  const returned = returnedNodes(cluster, observed, store)
  const currentHosts = new Map([...observed.hosts].filter(([host]) => !returned.some(({ name }) => name === host)))
  const unfinished = unfinishedOperation({ hosts: currentHosts }, recorded)
  const problems = [
    ...checkUnfinished(unfinished, operation, observed),
    ...holdProblems(cluster, change, observed),
    ...unreachableAsWarnings(
      change,
      observed,
      preflight(cluster, change.restores === undefined ? observed : withEnoughSpace(cluster, observed), {
        isFormed,
        on: selectedNodes,
        command: selectedNodes === undefined ? change.commandWithOn : undefined,
        keepsFiles: !checks.has('new files'),
        ownsData: isPartOfRestore(change),
        isRestore: change.restores !== undefined,
        joins,
        leaves: change.leaves?.name,
      }),
    ),
    // A restore renames the old data on all hosts, and puts new data in its place.
    ...(change.restores === undefined
      ? []
      : cluster.nodes.flatMap(({ name }) => checkWritableData(cluster, name, observed))),
    ...(change.check?.(change, observedWithLeaver) ?? []),
    ...(checks.has('whole cluster')
      ? pendingCleanupProblems(cluster, { left: pendingCleanups, formed: store?.records.formed }, observed)
      : []),
    ...(checks.has('whole cluster') ? formerMemberWarnings(cluster, store, observed) : []),
    ...(checks.has('whole cluster') ? leftOutMembers(cluster, store, observed, unfinished) : []),
    ...(checks.has('present files') && isFormed ? missingUnits(cluster, observed, selectedNodes) : []),
    ...[
      ...(checks.has('present files') ? writtenProblems(cluster, observed) : []),
      ...(checks.has('new files') ? quotaProblems(cluster, observed) : []),
      ...missingRequirements(cluster, change, observed),
    ].filter((problem) => concerns(problem, selectedNodes)),
    // The old data of a joining member is no problem, as it gets new data from the leader.
    ...checkCopiedData(cluster, observed).filter(
      (problem) => problem.error.host !== joins && concerns(problem, selectedNodes),
    ),
    ...(checks.has('start quorum') && isFormed ? startProblems(cluster, change, observed) : []),
    ...(checks.has('whole cluster') && !isFormed ? archivedDataNotes(cluster, change, observed) : []),
    ...(checks.has('release') ? releaseProblems(cluster.version, observed, cluster.auth) : []),
  ]
  return excusingLeavers(unfinished, observed, problems)
}

/** A host whose removal is unfinished may be dead, and must not block the replacement of another member. */
export function excusingLeavers(
  unfinished: OperationRecord | undefined,
  observed: ObservedState,
  problems: readonly Problem[],
): Problem[] {
  const silent = withSuspended(unfinished)
    .flatMap((record) => (record.name === 'member remove' ? (operationNode(record) ?? []) : []))
    .filter((name) => observed.hosts.get(name)?.kind === 'unreachable')
  return problems.map((problem) =>
    silent.includes(problem.error.host ?? '') ? { ...problem, warning: true } : problem,
  )
}

/** Drops the host of the member that is being removed, as its state must not affect the others. */
export function withoutRemoved(cluster: Cluster, { leaves }: ProviderOptions, observed: ObservedState): ObservedState {
  if (leaves === undefined) return observed
  const names = cluster.nodes.map(({ name }) => name)
  return { hosts: new Map([...observed.hosts].filter(([name]) => names.includes(name))) }
}

/**
 * Reports systemd units that `service.dropIn` requires, but a host lacks. They are errors only if the run writes the
 * unit of etcd. Adding or removing a member may be an urgent repair, so then they are only warnings, except on the host
 * of the new member.
 */
function missingRequirements(cluster: Cluster, change: ProviderOptions, observed: ObservedState): Problem[] {
  const { scope, mayLackUnits, joins, leaves } = change
  const mayRefuse = scope.checks.includes('new files') && mayLackUnits !== true
  return requiredUnitProblems(cluster, observed).map((problem) => {
    const isAffected = joins === undefined ? leaves === undefined : problem.error.host === joins
    return mayRefuse && isAffected ? problem : { ...problem, warning: true }
  })
}

/**
 * Hides a lack of disk space from the preflight, except for the binaries. A restore checks the space itself, as only it
 * knows the size of the data.
 */
function withEnoughSpace({ paths }: Cluster, observed: ObservedState): ObservedState {
  return reachedHosts(observed).reduce(
    (state, [host]) =>
      withHost(state, host, ({ space }) => ({
        space: new Map(
          [...space].map(([path, disk]) => [path, path === paths.bin ? disk : { ...disk, freeKiB: Infinity }]),
        ),
      })),
    observed,
  )
}

/** Before a bootstrap, notes the data that `down` has renamed and kept, which the new cluster will not use. */
function archivedDataNotes(
  cluster: Cluster,
  { restores, recorded }: ProviderOptions,
  observed: ObservedState,
): Problem[] {
  if (restores !== undefined || recorded !== undefined) return []
  // Without `pki/`, a running cluster may not count as bootstrapped. Do not advise replacing its data.
  if (reachedHosts(observed).some(([, { process }]) => process !== undefined)) return []
  return setAsideAt(cluster, observed).map(({ hosts, folders }) =>
    noteOn(hosts.join(', '), {
      message: `the data of an earlier cluster is in ${folders.join(' and ')}; the new cluster starts without it`,
      next: `to use this data instead, copy its snap/db, then: ${suggest`snapshot restore --replace db --skip-hash-check`}`,
    }),
  )
}

/** Members started with `up --on` cannot serve if too few of the others run. */
function startProblems(cluster: Cluster, { on: selectedNodes }: ProviderOptions, observed: ObservedState): Problem[] {
  if (selectedNodes === undefined) return []
  const startsMember = reachedHosts(observed).some(
    ([name, { process }]) => selectedNodes.has(name) && process === undefined,
  )
  return startsMember ? checkStartQuorum(cluster, observed, selectedNodes) : []
}

function unreachableAsWarnings(
  { withoutUnreachable }: ProviderOptions,
  observed: ObservedState,
  problems: Problem[],
): Problem[] {
  if (withoutUnreachable !== true || reachedHosts(observed).length === 0) return problems
  return problems.map((problem) => {
    const { host } = problem.error
    const isUnreachable = host !== undefined && observed.hosts.get(host)?.kind === 'unreachable'
    return isUnreachable ? { ...problem, warning: true as const } : problem
  })
}
