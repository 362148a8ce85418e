import { diagnose, type Diagnosis } from '#deployed/service/diagnosis.ts'
import type { EndpointStatus, MemberEntry } from '#etcd/etcdctl-output.ts'
import type { MemberMetrics } from '#etcd/metrics.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { clientUrls } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { runsOnDeletedData } from '#observe/data/member-data.ts'
import { targetProblems } from '#observe/identity.ts'
import type { MemberMatch } from '#observe/match-members.ts'
import { hasLostData } from '#observe/member-state.ts'
import { hasQuorum, isHealthy, matchedMembers, memberHost, memberOfNode, nameOf } from '#observe/members.ts'
import { reachedHosts, type ObservedHost, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { replacement } from '#preflight/data/replacement.ts'
import { waysWithout } from '#preflight/lost-host.ts'
import { startAdvice } from '#preflight/start-advice.ts'
import { typedOperation } from '#preflight/typed-operation.ts'
import type { StatusReading } from './reading.ts'

export interface MemberReading {
  name: string
  node: Node | undefined
  /** Its entry in the member list. Undefined if it has none, or if the list is unknown. */
  entry: MemberEntry | undefined
  listKnown: boolean
  /** The list is unknown, and `pki/` does not record this node. */
  isNoMemberYet: boolean
  host: ReachedHost | undefined
  hasDeletedData: boolean
  /** So many members are healthy that this one can be restarted or replaced. */
  hasQuorum: boolean
  /** The cause of its failure according to its journal. */
  diagnosis: Diagnosis | undefined
  hostError: Error | undefined
  /** The command that starts it, if it is stopped and any command can. */
  startLine: string | undefined
  /** `startLine` renews expired certificates first. */
  needsRenewal: boolean
  /** The commands for the case that its host or its data is lost. */
  ifLost: readonly string[]
  status: EndpointStatus | undefined
  metrics: MemberMetrics | undefined
  metricsNotSeen: string
  /** The answer to another member, if its own host is unreachable. */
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
  const taken = new Set<string>()
  const ofNodes = cluster.nodes.map((node) => {
    const entry = memberOfNode(cluster, node.name, observed) ?? likely(node, matches ?? [], taken)
    if (entry !== undefined) taken.add(entry.id)
    return { name: node.name, node, entry }
  })
  const others = (matches ?? [])
    .filter(({ member }) => !taken.has(member.id))
    .map(({ member: entry }) => ({ name: nameOf(cluster, observed, entry), node: undefined, entry }))
  const listKnown = matches !== undefined
  return [...ofNodes, ...others].map((member) => memberReading(reading, start, { ...member, listKnown }))
}

/** If the inventory confuses members, the row of a node shows the member with its name. */
function likely(node: Node, matches: readonly MemberMatch[], taken: ReadonlySet<string>): MemberEntry | undefined {
  const found = matches.filter((match) => match.kind === 'conflicting' && match.nodes.includes(node))
  const free = found.map(({ member }) => member).filter(({ id }) => !taken.has(id))
  return free.find(({ name }) => name === node.name) ?? free[0]
}

/** Returns the client URLs of members with unreachable hosts, so that another member can check them. */
export function urlsToAsk(cluster: Cluster, observed: ObservedState): string[] {
  const matches = matchedMembers(cluster, observed) ?? []
  return matches.flatMap((match) => {
    const { member } = match
    if (memberHost(cluster, nameOf(cluster, observed, member), observed) !== undefined) return []
    return member.clientUrls[0] ?? (match.kind === 'matched' ? clientUrls(cluster, match.node)[0] : undefined) ?? []
  })
}

function memberReading(
  reading: StatusReading,
  start: ReturnType<typeof startAdvice>,
  member: Pick<MemberReading, 'name' | 'node' | 'entry' | 'listKnown'>,
): MemberReading {
  const { cluster, observed, wire, asked, journals, recordedVoters } = reading
  const found = member.node === undefined ? undefined : observedHost(cluster, member.node, observed)
  const host = found?.kind === 'reached' ? found : undefined
  const answer = member.entry?.clientUrls.map((url) => asked?.others.get(url)).find((each) => each !== undefined)
  const status = host?.etcd?.status ?? answer?.status
  const onWire = wire.get(member.name)?.metrics
  const id = member.entry?.id ?? status?.memberId
  const canBeReplaced = hasQuorum(cluster, observed)
  // A healthy member proves a quorum, also if the hosts of the other voters cannot be read.
  const isUncertain = !canBeReplaced && reachedHosts(observed).some(([, on]) => isHealthy(on))
  return {
    ...member,
    isNoMemberYet: recordedVoters?.includes(member.name) === false,
    host,
    hasDeletedData: host !== undefined && runsOnDeletedData(clusterOn(cluster, member.name), host),
    diagnosis: diagnose(journals?.get(member.name) ?? '', {
      name: member.name,
      canBeReplaced: isUncertain ? undefined : canBeReplaced,
    }),
    hasQuorum: canBeReplaced,
    hostError: found?.kind === 'unreachable' ? found.error : undefined,
    startLine: start.names.includes(member.name) ? start.line : undefined,
    needsRenewal: start.renews === true,
    ifLost: canBeReplaced ? repairsIfLost(reading, member.name) : [],
    status,
    metrics: onWire?.kind === 'read' ? onWire.metrics : undefined,
    metricsNotSeen: onWire?.kind === 'not-seen' ? onWire.why : 'its metrics were not read',
    elsewhere:
      host !== undefined || answer === undefined
        ? undefined
        : { healthy: answer.healthy, through: asked?.through ?? '' },
    alarms: asked?.alarms?.filter(({ memberId }) => memberId === id).map(({ kind }) => kind),
    clusterAlarmed: (asked?.alarms?.length ?? 0) > 0,
  }
}

/** The drift names the repair of lost data, except beside members that are not adopted, and for a joining one. */
function repairsIfLost({ cluster, observed, drift, operation }: StatusReading, name: string): string[] {
  // A restore admits no repair, also if only the controller still has its record.
  if (operation !== undefined && typedOperation(operation).name === 'restore') return []
  const isNamed =
    drift.kind === 'seen' ? drift.refused.length > 0 : cluster.nodes.every(({ found }) => found === undefined)
  if (isNamed || !hasLostData(cluster, name, observed)) return waysWithout(cluster, name, observed)
  return [`if its data is lost: ${replacement(cluster, name, observed)}`]
}

/** Ignores the answer of a host if it comes from another member, which would otherwise count twice. */
function observedHost(cluster: Cluster, { name }: Node, observed: ObservedState): ObservedHost | undefined {
  const [problem] = targetProblems(cluster, observed, new Set([name]))
  return problem === undefined ? observed.hosts.get(name) : { kind: 'unreachable', error: problem.error }
}
