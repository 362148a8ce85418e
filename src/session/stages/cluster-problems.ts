import { suggest } from '#base/suggest.ts'
import { concerns, noteOn, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { setAsideAt } from '#observe/data/archived-data.ts'
import { reachedHosts, withHost, type ObservedState } from '#observe/state.ts'
import type { Left } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { checkCopiedData } from '#preflight/data/copied.ts'
import { preflight } from '#preflight/hosts.ts'
import { endedProblems, returnedNodes } from '#preflight/members/ended.ts'
import { leftOutMembers } from '#preflight/members/left-out.ts'
import { leftProblems } from '#preflight/members/pending-cleanup.ts'
import { missingUnits } from '#preflight/missing-unit.ts'
import { checkStartQuorum } from '#preflight/quorum/start.ts'
import { quotaProblems } from '#preflight/quota.ts'
import { releaseProblems } from '#preflight/releases/problems.ts'
import { requiredUnitProblems } from '#preflight/required-units.ts'
import { checkUnfinished, unfinishedOperation } from '#preflight/unfinished.ts'
import { writtenProblems } from '#preflight/written-settings.ts'
import { isPartOfRestore, type ProviderOptions } from './cluster-change.ts'

interface PkiFacts {
  store: PkiStore | undefined
  /** The cluster exists already, according to `pki/` or its hosts. */
  isFormed: boolean
  /** Removed members whose hosts are not cleaned up yet. */
  left: readonly Left[]
}

/** All reasons against a change that do not depend on the files that it would write. */
export function clusterProblems(
  change: ProviderOptions,
  { cluster, store, isFormed, left }: PkiFacts & { cluster: Cluster },
  all: ObservedState,
): Problem[] {
  const { recorded, operation, joins, on } = change
  const checks = new Set(change.scope.checks)
  const observed = withoutRemoved(cluster, change, all)
  // `recover` has ended the operation that a returned host may still have recorded.
  const returned = returnedNodes(cluster, observed, store)
  const hosts = new Map([...observed.hosts].filter(([host]) => !returned.some(({ name }) => name === host)))
  const unfinished = unfinishedOperation({ hosts }, recorded)
  return [
    ...checkUnfinished(unfinished, operation, observed),
    ...unreachableMayWait(
      change,
      observed,
      preflight(cluster, change.restores === undefined ? observed : withEnoughSpace(cluster, observed), {
        isFormed,
        on,
        command: on === undefined ? change.narrowable : undefined,
        keepsFiles: !checks.has('new files'),
        ownsData: isPartOfRestore(change),
        isRestore: change.restores !== undefined,
        joins,
        leaves: change.leaves?.name,
      }),
    ),
    ...(change.check?.(change, all) ?? []),
    ...(checks.has('whole cluster') ? leftProblems(cluster, left, observed) : []),
    ...(checks.has('whole cluster') ? endedProblems(cluster, store, observed) : []),
    ...(checks.has('whole cluster') ? leftOutMembers(cluster, store, observed, unfinished) : []),
    ...(checks.has('present files') && isFormed ? missingUnits(cluster, observed, on) : []),
    ...[
      ...(checks.has('present files') ? writtenProblems(cluster, observed) : []),
      ...(checks.has('new files') ? quotaProblems(cluster, observed) : []),
      ...missingRequirements(cluster, change, observed),
    ].filter((problem) => concerns(problem, on)),
    // The old data of a joining member is no problem, as it gets new data from the leader.
    ...checkCopiedData(cluster, observed).filter((problem) => problem.error.host !== joins && concerns(problem, on)),
    ...(checks.has('start quorum') && isFormed ? startProblems(cluster, change, observed) : []),
    ...(checks.has('whole cluster') && !isFormed ? archivedData(cluster, change, observed) : []),
    ...(checks.has('release') ? releaseProblems(cluster.version, observed, cluster.auth) : []),
  ]
}

/** Without the host of the removed member, as its state must not affect the others. */
export function withoutRemoved(cluster: Cluster, { leaves }: ProviderOptions, observed: ObservedState): ObservedState {
  if (leaves === undefined) return observed
  const names = cluster.nodes.map(({ name }) => name)
  return { hosts: new Map([...observed.hosts].filter(([name]) => names.includes(name))) }
}

/**
 * Refuses only runs that give the members the unit of the inventory. A change of members may be a repair, so only the
 * host of the joining member can refuse it.
 */
function missingRequirements(cluster: Cluster, change: ProviderOptions, observed: ObservedState): Problem[] {
  const { scope, mayLackUnits, joins, leaves } = change
  const mayRefuse = scope.checks.includes('new files') && mayLackUnits !== true
  return requiredUnitProblems(cluster, observed).map((problem) => {
    const isAffected = joins === undefined ? leaves === undefined : problem.error.host === joins
    return mayRefuse && isAffected ? problem : { ...problem, warning: true }
  })
}

/** A restore checks the space for its data itself, as only it knows the size. */
function withEnoughSpace({ paths }: Cluster, observed: ObservedState): ObservedState {
  return reachedHosts(observed).reduce(
    (state, [host]) =>
      withHost(state, host, ({ space }) => ({
        space: new Map([...space].map(([path, of]) => [path, path === paths.bin ? of : { ...of, freeKiB: Infinity }])),
      })),
    observed,
  )
}

/** `down` keeps the data, but a new cluster does not use it. */
function archivedData(cluster: Cluster, { restores, recorded }: ProviderOptions, observed: ObservedState): Problem[] {
  if (restores !== undefined || recorded !== undefined) return []
  // Without `pki/`, a running cluster does not count as formed. Advice to replace its data would be wrong.
  if (reachedHosts(observed).some(([, { process }]) => process !== undefined)) return []
  return setAsideAt(cluster, observed).map(({ hosts, folders }) =>
    noteOn(hosts.join(', '), {
      message: `the data of an earlier cluster is in ${folders.join(' and ')}; the new cluster starts without it`,
      next: `to use this data instead, copy its snap/db, then: ${suggest`snapshot restore --replace db --skip-hash-check`}`,
    }),
  )
}

/** Members started with `up --on` cannot serve if too few of the others run. */
function startProblems(cluster: Cluster, { on }: ProviderOptions, observed: ObservedState): Problem[] {
  if (on === undefined) return []
  const starts = reachedHosts(observed).some(([name, { process }]) => on.has(name) && process === undefined)
  return starts ? checkStartQuorum(cluster, observed, on) : []
}

function unreachableMayWait(
  { withoutUnreachable }: ProviderOptions,
  observed: ObservedState,
  problems: Problem[],
): Problem[] {
  if (withoutUnreachable !== true || reachedHosts(observed).length === 0) return problems
  return problems.map((problem) => {
    const { host } = problem.error
    const absent = host !== undefined && observed.hosts.get(host)?.kind === 'unreachable'
    return absent ? { ...problem, warning: true as const } : problem
  })
}
