import { mayStillBeMember, membersByCertificate } from '#desired/recorded-members.ts'
import { refusal, type Problem } from '#engine/problem.ts'
import { initialCluster } from '#inventory/network/urls.ts'
import { survivorsOf } from '#observe/data/member-data.ts'
import { hasQuorum } from '#observe/members.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import type { ObservedState } from '#observe/state.ts'
import type { RecordedMember } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import type { Session } from '#session/session.ts'
import { countMembers, isAmong, missingMembers, namesOf, oldMembers } from './members.ts'
import type { Observation } from './observe.ts'
import { presentClusterId } from './older-pki.ts'
import { duringTlsEnable } from './paused-tls.ts'
import { restorationOf, type Restoration } from './recorded.ts'
import { restoreEvidence, restoreState, type RestoreState } from './state.ts'

/**
 * What a new or resumed restore has found. It is read once, and no step adds to it. `clusterId` is that of the old cluster, `gone` has the members
 * whose hosts are dead, and `survivors` the nodes that still have a member's database.
 */
export interface Situation extends Pick<Restoration, 'clusterId' | 'gone' | 'survivors'> {
  /** All hosts of the inventory, including the dead ones. */
  fullSession: Session
  observation: Observation
  /** Only the hosts of the new cluster. */
  session: Session
  observed: ObservedState
  store: PkiStore | undefined
  /** The part of `gone` that is new in this run: members whose hosts were not read, and not yet recorded as dead. */
  missing: RecordedMember[]
  /** The number of members of the old cluster. */
  total: number
  /** The record of the run that this one resumes. */
  earlier: Restoration | undefined
  /**
   * The same record as `earlier`, but only if this run `keeps the data`. The source is the snapshot or database to restore.
   * While the old data is in place, each run chooses the source again, as the old cluster may have served meanwhile.
   */
  settled: Restoration | undefined
  /** How far the interrupted run has come. */
  stage: RestoreState['stage'] | undefined
  /**
   * The old cluster has ended: there was none to replace, or the run is resumed and `pki/` no longer records it. Data
   * on the hosts may then be that of the new cluster.
   */
  hasEnded: boolean
}

/**
 * Works out where a restore stands, from the hosts, `pki/` and the record of an interrupted run: which hosts are dead,
 * which still have data, and whether the data to restore can still be chosen. If it `replaces`, a new operation ends the
 * present cluster. A resumed one takes the cluster's ID from its record.
 */
export function situationOf(
  fullSession: Session,
  asRead: Observation,
  store: PkiStore | undefined,
  replaces: boolean,
): Situation {
  // If `tls enable` is unfinished, clients may still use http. `asRestored` then makes the new cluster accept it too.
  const { found: observation, asRestored } = duringTlsEnable(fullSession.cluster, asRead)
  const { observed: all, resumedRecord } = observation
  const earlier = resumedRecord && restorationOf(resumedRecord)
  const presentId = replaces ? presentClusterId(fullSession.cluster, all, store) : undefined
  const clusterId = earlier === undefined ? presentId : earlier.clusterId
  const evidence = earlier && restoreEvidence(fullSession.cluster, earlier, all, store?.records.formed?.clusterId)
  const state = earlier && evidence && restoreState(earlier, evidence)
  const hasEnded = evidence?.hasOldClusterEnded ?? clusterId === undefined
  const settled = state?.rerun === 'keeps the data' ? earlier : undefined
  const oldMemberList = hasEnded || store === undefined ? [] : membersOf(fullSession, store, all)
  const goneEarlier = earlier?.gone ?? []
  const missing = missingMembers(fullSession.cluster, oldMemberList, all)
    .filter((member) => !isAmong(goneEarlier, member))
    .map((member): RecordedMember => ({ ...member, settings: {}, gone: true }))
  const gone = [...goneEarlier, ...missing]
  const cluster = {
    ...fullSession.cluster,
    nodes: fullSession.cluster.nodes.filter((node) => !isAmong(gone, node)),
  }
  const observed = hostsOf(cluster, all)
  const session = {
    ...fullSession,
    cluster: asRestored(cluster),
    connections: new Map([...fullSession.connections].filter(([name]) => observed.hosts.has(name))),
  }
  // Once the old data is no longer all in place, the hosts do not show who had it, so take the survivors from the
  // record. If the source must be chosen again, leave out those whose hosts have died since.
  const survivors =
    earlier !== undefined && state?.stage !== 'recorded'
      ? earlier.survivors.filter((name) => settled !== undefined || observed.hosts.has(name))
      : survivorsOf(cluster, observed)
  const total = countMembers(
    oldMemberList,
    cluster.nodes.filter(({ name }) => survivors.includes(name)),
    gone,
  )
  return {
    fullSession,
    observation,
    session,
    observed,
    store,
    clusterId,
    gone,
    missing,
    survivors,
    total,
    earlier,
    settled,
    stage: state?.stage,
    hasEnded,
  }
}

/** The members whose hosts are dead, and those whose hosts answer but have no database. */
export function membersWithoutData({ session, gone, survivors }: Situation): string[] {
  const empty = namesOf(session.cluster.nodes).filter((name) => !survivors.includes(name))
  return [...new Set([...namesOf(gone), ...empty])]
}

/**
 * Refuses to resume if the inventory's members have changed, as members with different lists cannot form a cluster.
 * Only dead hosts may be missing.
 */
export function checkSameMembers(
  { cluster }: Pick<Session, 'cluster'>,
  { members, gone }: Pick<Restoration, 'members' | 'gone'>,
  startOver: string,
): Problem[] {
  const nodes = cluster.nodes.filter((node) => !isAmong(gone, node))
  if (members === initialCluster({ ...cluster, nodes })) return []
  return refusal({
    message: 'the members or addresses in the inventory have changed since the new cluster was begun',
    answered: `recorded: ${members}`,
    next: [
      'revert the inventory, then run the same command again; for a dead host that cannot start again, add --gone NODE',
      startOver,
    ],
  })
}

/** The members of the old cluster according to `pki/`, without those that a cluster with quorum no longer lists. */
function membersOf({ cluster }: Session, store: PkiStore, observed: ObservedState): RecordedMember[] {
  const old = oldMembers(cluster, store.records.formed?.members ?? membersByCertificate(cluster, store), observed)
  return hasQuorum(cluster, observed) ? old.filter((member) => mayStillBeMember(cluster, member, observed)) : old
}
