import { mayStillBeMember, membersByCertificate } from '#desired/recorded-members.ts'
import { refusal, type Problem } from '#engine/problem.ts'
import { initialCluster } from '#inventory/network/urls.ts'
import { survivorsOf } from '#observe/data/member-data.ts'
import { hasQuorum } from '#observe/members.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import type { RecordedMember } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import type { BeforeRun } from '#session/operation/run.ts'
import type { Session } from '#session/session.ts'
import { mayHaveServed } from '../on-hosts/lost-members.ts'
import { countMembers, isAmong, missingMembers, oldMembers } from './members.ts'
import { isUntouched, restorationOf, type Restoration } from './recorded.ts'

/** What a restore or a recovery finds, also one that resumes. */
export interface Situation extends Pick<Restoration, 'clusterId' | 'gone' | 'survivors'> {
  /** Only the hosts of the new cluster. */
  session: Session
  observed: ObservedState
  store: PkiStore | undefined
  /** The members among `gone` that no earlier run has given up. */
  missing: RecordedMember[]
  /** The number of members of the old cluster. */
  total: number
  /** The record of the run that this one resumes. */
  earlier: Restoration | undefined
  /**
   * The record in `earlier`, once its source is final. Until then each run chooses the source again, as the old cluster
   * may have served meanwhile.
   */
  settled: Restoration | undefined
  /** No old cluster is left, so hosts may have the data of the new one. */
  hasEnded: boolean
}

/** `present`: the ID of the cluster that a new operation would replace. */
export function situationOf(
  whole: Session,
  { observed: all, own }: BeforeRun,
  store: PkiStore | undefined,
  present: string | undefined,
): Situation {
  const earlier = own && restorationOf(own)
  const clusterId = earlier === undefined ? present : earlier.clusterId
  const hasEnded = clusterId === undefined || (earlier !== undefined && store?.records.formed?.clusterId !== clusterId)
  const hasBegun = earlier !== undefined && (hasEnded || !isUntouched(whole.cluster, earlier, all))
  const settled = hasBegun && !hasLostSource(earlier, store, all) ? earlier : undefined
  const old = hasEnded || store === undefined ? [] : membersOf(whole, store, all)
  const confirmed = earlier?.gone ?? []
  const missing = missingMembers(whole.cluster, old, all)
    .filter((member) => !isAmong(confirmed, member))
    .map((member): RecordedMember => ({ ...member, settings: {}, gone: true }))
  const gone = [...confirmed, ...missing]
  const cluster = { ...whole.cluster, nodes: whole.cluster.nodes.filter((node) => !isAmong(gone, node)) }
  const observed = hostsOf(cluster, all)
  const session = {
    ...whole,
    cluster,
    connections: new Map([...whole.connections].filter(([name]) => observed.hosts.has(name))),
  }
  const survivors = hasBegun
    ? earlier.survivors.filter((name) => settled !== undefined || observed.hosts.has(name))
    : survivorsOf(cluster, observed)
  const total = countMembers(
    old,
    cluster.nodes.filter(({ name }) => survivors.includes(name)),
    gone,
  )
  return { session, observed, store, clusterId, gone, missing, survivors, total, earlier, settled, hasEnded }
}

/** Members with different member lists cannot form a cluster. Only a host that is gone is a reason to start over. */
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
      'revert the inventory, then run the same command again; for a host that has died, add --gone NODE',
      startOver,
    ],
  })
}

/** If the host with the data dies before its member could serve, the source is chosen again. */
function hasLostSource(earlier: Restoration, store: PkiStore | undefined, observed: ObservedState): boolean {
  const { onHost } = earlier
  return (
    onHost !== undefined && reached(observed, onHost.host) === undefined && !mayHaveServed(earlier, store, observed)
  )
}

/** The member list of a cluster with quorum is newer than `pki/`. */
function membersOf({ cluster }: Session, store: PkiStore, observed: ObservedState): RecordedMember[] {
  const old = oldMembers(cluster, store.records.formed?.members ?? membersByCertificate(cluster, store), observed)
  return hasQuorum(cluster, observed) ? old.filter((member) => mayStillBeMember(cluster, member, observed)) : old
}
