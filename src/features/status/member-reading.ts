import { diagnoseFailedStart, type Diagnosis } from '#deployed/service/diagnosis.ts'
import type { EndpointStatus, MemberEntry } from '#etcd/etcdctl-output.ts'
import type { MemberMetrics } from '#etcd/metrics.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { clientUrls } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { runsOnDeletedData } from '#observe/data/member-data.ts'
import { targetProblems } from '#observe/identity.ts'
import type { MemberMatch } from '#observe/match-members.ts'
import { hasLostData } from '#observe/member-state.ts'
import {
  hasQuorum,
  isHealthy,
  isLeaderless,
  matchedMembers,
  memberHost,
  memberOfNode,
  voterName,
} from '#observe/members.ts'
import { reachedHosts, type ObservedHost, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { lostDataRepairText } from '#preflight/data/replacement.ts'
import { unreachableHostAdvice } from '#preflight/lost-host.ts'
import { startAdvice } from '#preflight/start-advice.ts'
import { typedOperation } from '#preflight/typed-operation.ts'
import type { StatusReading } from './reading.ts'
import { shortageOf, type Shortage } from './shortage.ts'

/**
 * All that `status` has read about one row of its table: a node of the inventory, a member of etcd, or usually both.
 */
export interface MemberReading {
  name: string
  node: Node | undefined
  /** Its entry in the member list. Undefined if it has none, or if the list is unknown. */
  entry: MemberEntry | undefined
  /** Whether etcd's member list could be read. */
  listKnown: boolean
  /** The node seems not to have joined yet: etcd's list is unknown, and the members recorded in `pki/` lack it. */
  isNoMemberYet: boolean
  /** What was read on its host. Undefined if that is unreachable, or not in the inventory. */
  host: ReachedHost | undefined
  /** Its process still runs, but its data was deleted. */
  hasDeletedData: boolean
  /** Enough members are healthy for this one to be restarted or replaced. */
  hasQuorum: boolean
  /** The cause of its failure according to its journal. */
  diagnosis: Diagnosis | undefined
  /** What it lacks on its host, if it does not serve. */
  shortage: Shortage | undefined
  /** Why its host could not be read. */
  hostError: Error | undefined
  /** The command that starts it, if it is stopped and any command can. */
  startLine: string | undefined
  /** `startLine` renews expired certificates first. */
  needsRenewal: boolean
  /** The commands for the case that its host or its data is lost. */
  ifLost: readonly string[]
  status: EndpointStatus | undefined
  metrics: MemberMetrics | undefined
  /** The reason to show if `metrics` is undefined. */
  metricsNotSeen: string
  /** If its own host is unreachable: what it answered when another member, `through`, asked it. */
  elsewhere: { healthy: boolean; through: string } | undefined
  /** Undefined if the alarms are unknown. */
  alarms: ('NOSPACE' | 'CORRUPT' | 'unknown')[] | undefined
  /** True if any member has an alarm. Since 3.5, `endpoint health` then fails on all members. */
  clusterAlarmed: boolean
}

/** Returns the nodes of the inventory in their order, then the members that are not in the inventory. */
export function memberReadings(reading: StatusReading): MemberReading[] {
  const { cluster, observed, operation } = reading
  const start = startAdvice(cluster, observed, operation)
  const matches = matchedMembers(cluster, observed)
  const assignedIds = new Set<string>()
  const ofNodes = cluster.nodes.map((node) => {
    const entry = memberOfNode(cluster, node.name, observed) ?? likelyMember(node, matches ?? [], assignedIds)
    if (entry !== undefined) assignedIds.add(entry.id)
    return { name: node.name, node, entry }
  })
  const others = (matches ?? [])
    .filter(({ member }) => !assignedIds.has(member.id))
    .map(({ member: entry }) => ({ name: voterName(cluster, observed, entry), node: undefined, entry }))
  const listKnown = matches !== undefined
  return [...ofNodes, ...others].map((member) => memberReading(reading, start, { ...member, listKnown }))
}

/**
 * Chooses a member for a node's row if the inventory matches members ambiguously. It prefers one with the node's name.
 */
function likelyMember(
  node: Node,
  matches: readonly MemberMatch[],
  assignedIds: ReadonlySet<string>,
): MemberEntry | undefined {
  const conflicts = matches.filter((match) => match.kind === 'conflicting' && match.nodes.includes(node))
  const free = conflicts.map(({ member }) => member).filter(({ id }) => !assignedIds.has(id))
  return free.find(({ name }) => name === node.name) ?? free[0]
}

/** Returns the client URLs of members with unreachable hosts, so that another member can check them. */
export function urlsToAsk(cluster: Cluster, observed: ObservedState): string[] {
  const matches = matchedMembers(cluster, observed) ?? []
  return matches.flatMap((match) => {
    const { member } = match
    if (memberHost(cluster, voterName(cluster, observed, member), observed) !== undefined) return []
    return member.clientUrls[0] ?? (match.kind === 'matched' ? clientUrls(cluster, match.node)[0] : undefined) ?? []
  })
}

function memberReading(
  reading: StatusReading,
  start: ReturnType<typeof startAdvice>,
  member: Pick<MemberReading, 'name' | 'node' | 'entry' | 'listKnown'>,
): MemberReading {
  // `wire` is what the members' ports have answered. `asked` is what one healthy member has reported about the alarms
  // and about the members on unreachable hosts.
  const { cluster, observed, wire, asked, journals, recordedVoters } = reading
  const hostState = member.node === undefined ? undefined : observedHost(cluster, member.node, observed)
  const host = hostState?.kind === 'reached' ? hostState : undefined
  const indirectAnswer = member.entry?.clientUrls
    .map((url) => asked?.others.get(url))
    .find((each) => each !== undefined)
  const status = host?.etcd?.status ?? indirectAnswer?.status
  const metricsReading = wire.get(member.name)?.metrics
  const id = member.entry?.id ?? status?.memberId
  const canBeReplaced = hasQuorum(cluster, observed)
  // Too few voters may seem healthy only because their hosts are unreachable. If one member is healthy, a quorum does
  // exist, so leave open whether this member can be replaced.
  const isUncertain = !canBeReplaced && reachedHosts(observed).some(([, hostState]) => isHealthy(hostState))
  // A member that has started, and is left with too few peers, needs no other cause: its journal may have an old one.
  const running = reachedHosts(observed).filter(([, { process }]) => process !== undefined)
  const isLeftAlone =
    host?.unit.active === 'active' && isLeaderless(host) && running.length < quorumOf(cluster.nodes.length)
  return {
    ...member,
    isNoMemberYet: recordedVoters?.includes(member.name) === false,
    host,
    hasDeletedData: host !== undefined && runsOnDeletedData(clusterOn(cluster, member.name), host),
    diagnosis: diagnoseFailedStart(isLeftAlone ? '' : (journals?.get(member.name) ?? ''), {
      name: member.name,
      canBeReplaced: isUncertain ? undefined : canBeReplaced,
      hasLostData: hasLostData(cluster, member.name, observed),
    }),
    shortage: host && shortageOf(cluster, member.name, host),
    hasQuorum: canBeReplaced,
    hostError: hostState?.kind === 'unreachable' ? hostState.error : undefined,
    startLine: start.names.includes(member.name) ? start.line : undefined,
    needsRenewal: start.renews === true,
    ifLost: canBeReplaced ? repairsIfLost(reading, member.name) : [],
    status,
    metrics: metricsReading?.kind === 'read' ? metricsReading.metrics : undefined,
    metricsNotSeen: metricsReading?.kind === 'not-seen' ? metricsReading.why : 'its metrics were not read',
    elsewhere:
      host !== undefined || indirectAnswer === undefined
        ? undefined
        : { healthy: indirectAnswer.healthy, through: asked?.through ?? '' },
    alarms: asked?.alarms?.filter(({ memberId }) => memberId === id).map(({ kind }) => kind),
    clusterAlarmed: (asked?.alarms?.length ?? 0) > 0,
  }
}

/**
 * The advice for the case that a member's host or data is lost. `status` also prints why `up` would refuse to run
 * (`drift.refused`), and for lost data that refusal names the repair. So this names it only if there is no such
 * refusal: for a joining member, and while members that another tool has set up (`found`) are not taken over yet.
 */
function repairsIfLost({ cluster, observed, drift, operation }: StatusReading, name: string): string[] {
  // No repair is allowed during a restore, even if only the controller still has its record.
  if (operation !== undefined && typedOperation(operation).name === 'restore') return []
  const isRepairShownElsewhere =
    drift.kind === 'seen' ? drift.refused.length > 0 : cluster.nodes.every(({ found }) => found === undefined)
  if (isRepairShownElsewhere || !hasLostData(cluster, name, observed))
    return unreachableHostAdvice(cluster, name, observed)
  return [`if its data is lost: ${lostDataRepairText(cluster, name, observed)}`]
}

/** Treats a host as unreachable if SSH has led to another node's member, which would otherwise count twice. */
function observedHost(cluster: Cluster, { name }: Node, observed: ObservedState): ObservedHost | undefined {
  const [problem] = targetProblems(cluster, observed, new Set([name]))
  return problem === undefined ? observed.hosts.get(name) : { kind: 'unreachable', error: problem.error }
}
