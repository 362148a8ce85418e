import { suggest, suggestionsIn, type Suggesting } from '#base/suggest.ts'
import { failuresSurvived, neededForLinks, quorumOf, type Voter } from '#etcd/quorum.ts'
import { quotaOf } from '#etcd/quota.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { alarmStatus, clusterAlarms } from '#observe/cluster-alarms.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { ownershipOf } from '#observe/foreign/ownership.ts'
import { hiddenHold } from '#observe/holds.ts'
import { memberCertificates } from '#observe/member-certificates.ts'
import { failedLinks } from '#observe/network/failed-links.ts'
import { reached, reachedHosts, type ReachedHost } from '#observe/state.ts'
import { isRestore } from '#preflight/typed-operation.ts'
import type { StatusSection, StatusWarning } from '#session/status-section.ts'
import { noColors } from '#ui/colors.ts'
import { judgeHealth, countsForQuorum, type HealthVerdict } from './health.ts'
import { isAboutHeld, verdictWithHold, votesDespiteHold } from './holds.ts'
import { brokenLinks, isNameProblem, links, withoutFutileRestart } from './links.ts'
import { loginWarnings } from './login.ts'
import { memberReadings, type MemberReading } from './member-reading.ts'
import type { BrokenLink, ClusterStatus, DriftStatus, MemberStatus, QuorumStatus, SectionsJson } from './model.ts'
import { operationStatus } from './operation.ts'
import { partitionsStatus } from './partitions.ts'
import type { StatusReading } from './reading.ts'
import { zonesStatus } from './zones.ts'

/** Turns what was read from the hosts into the result of `status`, with its exit code. */
export function statusOf(reading: StatusReading, sections: readonly StatusSection[]): ClusterStatus {
  const { cluster, now } = reading
  const perMember = memberReadings(reading)
  const judged = perMember.map((member) => ({
    member,
    verdict: isSetUpByHand(cluster, member)
      ? setUpByHandVerdict
      : verdictWithHold(reading, member.name, judgeHealth(member)),
  }))
  const clusterWide = {
    index: leaderIndex(perMember),
    term: highest(perMember.map(({ status }) => status?.raftTerm)),
    revision: highest(perMember.map(({ status }) => status?.revision)),
  }
  // A link is the connection from one member to the peer port of another. Leave out those where only the peer's name is
  // wrong, as their open connections still work.
  const downLinks = failedLinks(cluster, reading.observed).filter((link) => !isNameProblem(link))
  // A link is blocked if a test connection from the host has failed too. It then counts as down, although etcd's metric
  // shows it as up for some more seconds. With `no connection`, only the member itself does not connect.
  const blocked = downLinks.filter(({ cause }) => cause !== 'no connection')
  const members = judged.map(({ member, verdict }) =>
    memberStatus(reading, { member, verdict, ...clusterWide }, links(reading, member, perMember, blocked)),
  )
  const clusterId = perMember.map((member) => member.status?.clusterId).find((id) => id !== undefined)
  // Leave out the hosts that are `apart`: their members form a separate cluster.
  const reportedLinks = brokenLinks(
    members.filter(({ name }) => reached(reading.observed, name)?.apart === undefined),
    blocked,
  )
  // Each section is the part of the status that another feature adds, such as backups.
  const parts = sections.map((section) => section.evaluate({ ...reading, clusterId }, reading.ofSections?.get(section)))
  const loginProblems = loginWarnings(reading)
  const warnings = [
    ...loginProblems,
    ...reading.warnings,
    ...(loginProblems.length === 0 ? unreadAlarms(reading, members) : []),
    ...parts.flatMap((part) => part.warnings ?? []),
  ].filter((warning) => !isAboutHeld(reading.observed, warning))
  const { voters, quorum } = quorumStatus(reading, judged, [...reportedLinks, ...downLinks])
  const zones = zonesStatus(reading, voters, members)
  // `reading.asked` is what one healthy member has answered about the whole cluster.
  const status = {
    v: 1 as const,
    type: 'status' as const,
    cluster: cluster.name,
    time: now.toISOString(),
    clusterId: clusterId ?? null,
    deployed: isDeployed(reading),
    ...partitionsStatus(reading),
    quorum: { ...quorum, ...(zones && { survivesAnyZone: zones.every(({ survivesLoss }) => survivesLoss) }) },
    ...(zones && { zones }),
    raftTerm: numberOrNull(clusterWide.term),
    revision: numberOrNull(clusterWide.revision),
    members: members.map((member) => withoutFutileRestart(member, reportedLinks)),
    alarms:
      reading.asked?.alarms === undefined
        ? null
        : clusterAlarms(
            reading.asked.alarms,
            cluster,
            perMember.some(({ listKnown }) => listKnown) ? members : undefined,
          ),
    ...(reading.integrity && { integrity: reading.integrity }),
    brokenLinks: reportedLinks,
    operation: operationStatus(reading),
    drift: driftStatus(reading, loginProblems),
    ...(Object.assign({}, ...parts.map(({ json }) => json)) as SectionsJson),
    warnings: warnings.map(warningJson),
  }
  return { ...status, ...adviceOf(status, sections), exitCode: exitCodeFor(status, sections) }
}

/**
 * Warns if the alarms could not be read although all members are healthy. An unhealthy member already explains that.
 */
function unreadAlarms({ asked }: StatusReading, members: readonly MemberStatus[]): StatusWarning[] {
  if (asked?.alarms !== undefined || members.some(({ health }) => health !== 'healthy' && health !== 'held')) return []
  const message = "etcd's alarms could not be read, so it is unknown whether the cluster accepts writes"
  return [
    {
      host: undefined,
      code: 'alarms-unread',
      message,
      next: [`to find the cause: ${suggest`diagnose`}`],
      severity: 'attention',
    },
  ]
}

function warningJson(warning: StatusWarning): ClusterStatus['warnings'][number] {
  return {
    ...warning,
    host: warning.host ?? null,
    ...(warning.severity === 'error' && { isError: true }),
    ...(warning.severity === 'attention' && { needsAttention: true }),
  }
}

/** Collects the suggested commands for `--json` from the sections' text lines, as their JSON keys hold only facts. */
function adviceOf(status: Omit<ClusterStatus, 'exitCode'>, sections: readonly StatusSection[]): Suggesting {
  const sectionAdvice = sections.flatMap((section) => section.lines(status, noColors)).flatMap(suggestionsIn)
  const distinct = new Map(sectionAdvice.map(({ line, args }) => [line, [...args]]))
  return distinct.size === 0 ? {} : { suggestions: [...distinct.values()] }
}

/** Whether any host has a member of this cluster. An unreachable host counts if `pki/` records its member. */
function isDeployed({ cluster, observed, recordedVoters = [] }: StatusReading): boolean {
  if (recordedVoters.some((name) => observed.hosts.get(name)?.kind === 'unreachable')) return true
  if (cluster.nodes.some(({ name }) => hiddenHold(observed, name) !== undefined)) return true
  return reachedHosts(observed).some(
    ([host, hostState]) =>
      !hasForeignUnit(cluster, hostState) &&
      (hostState.formed !== undefined || hostState.unit.loaded || hasMemberData(clusterOn(cluster, host), hostState)),
  )
}

/**
 * Whether the host's unit is not managed by etcd-deploy. Its cluster may be healthy, so `status` must not judge its
 * quorum.
 */
function isSetUpByHand(cluster: Cluster, { host }: MemberReading): boolean {
  return host !== undefined && hasForeignUnit(cluster, host)
}

/** Whether the host has a unit that etcd-deploy did not write for any cluster, and no bootstrap marker (`formed`). */
function hasForeignUnit(cluster: Cluster, hostState: ReachedHost): boolean {
  const unit = ownershipOf(cluster, hostState, 'unit')
  return hostState.formed === undefined && unit.kind === 'foreign' && unit.cluster === undefined
}

const setUpByHandVerdict: HealthVerdict = {
  health: 'stopped',
  trouble: 'etcd-deploy did not set up the etcd on this host',
  next: [],
}

/** The raft index of the leader, and the highest term of all members. */
interface ClusterRaft {
  index: bigint | undefined
  term: bigint | undefined
}

function memberStatus(
  reading: StatusReading,
  { member, verdict, index, term }: ClusterRaft & { member: MemberReading; verdict: HealthVerdict },
  peerLinks: Pick<MemberStatus, 'links' | 'linksNotSeen'>,
): MemberStatus {
  const { cluster, now } = reading
  const { name } = member
  const held = hiddenHold(reading.observed, name)
  return {
    name,
    id: member.entry?.id ?? member.status?.memberId ?? null,
    inInventory: member.node !== undefined,
    ...(member.node?.zone !== undefined && { zone: member.node.zone }),
    role: roleOf(member, term),
    ...verdict,
    hostReached: member.host !== undefined || held?.hostState?.kind === 'reached',
    ...(held && { hold: held.hold }),
    ...(member.hasDeletedData && { dataDeleted: true as const }),
    version: member.status?.version ?? member.metrics?.version ?? null,
    db: database(member),
    alarms: member.alarms?.map((kind) => alarmStatus(kind, cluster)) ?? null,
    raft: raft(member, index),
    ...peerLinks,
    upSeconds: upSeconds(member, now),
    certificates: memberCertificates(reading, name),
  }
}

function roleOf({ status, entry, host }: MemberReading, term: bigint | undefined): MemberStatus['role'] {
  if (status !== undefined && status.leader === status.memberId && status.raftTerm === term) return 'leader'
  if (status?.isLearner === true || entry?.isLearner === true) return 'learner'
  return status === undefined && entry === undefined && host?.process === undefined ? null : 'voter'
}

/**
 * Counts the voters in etcd's member list. If that is unknown, the voters are the nodes that are not known to be
 * learners, and the `recorded` members, which the databases or `pki/` list.
 */
function quorumStatus(
  { observed, recordedVoters: recorded = [] }: StatusReading,
  judged: readonly { member: MemberReading; verdict: HealthVerdict }[],
  downLinks: readonly Pick<BrokenLink, 'from' | 'to'>[],
): { voters: Voter[]; quorum: QuorumStatus } {
  const voting = judged.filter(({ member: { listKnown, entry, node, status, isNoMemberYet } }) =>
    listKnown ? entry?.isLearner === false : node !== undefined && !isNoMemberYet && status?.isLearner !== true,
  )
  const shown = voting.map(({ member, verdict }): Voter => ({
    name: member.name,
    health: countsForQuorum(verdict) || votesDespiteHold(observed, member.name) ? 'healthy' : 'unknown',
    cutFrom: downLinks.filter(({ from }) => from === member.name).map(({ to }) => to),
  }))
  // Recorded voters that have no row in the status still count for the quorum.
  const leftOut = recorded.filter((name) => !judged.some(({ member }) => member.name === name))
  const voters = [...shown, ...leftOut.map((name): Voter => ({ name, health: 'unknown' }))]
  const critical = neededForLinks(voters)
  const unknown = voting.filter(({ verdict }) => verdict.health === 'unreachable').length + leftOut.length
  const quorum = {
    voters: voters.length,
    healthy: voters.filter(({ health }) => health === 'healthy').length,
    ...(unknown > 0 && { unknown }),
    needed: quorumOf(voters.length),
    survives: withoutDeleted(failuresSurvived(voters), voting),
    ...(critical.length > 0 && { critical }),
  }
  return { voters, quorum }
}

/**
 * Lowers the number of tolerated failures by the voters whose data was deleted. They still vote, but may exit at any
 * time, and cannot start again.
 */
function withoutDeleted(
  survives: number,
  voting: readonly { member: MemberReading; verdict: HealthVerdict }[],
): number {
  const deleted = voting.filter(({ member, verdict }) => member.hasDeletedData && countsForQuorum(verdict)).length
  // A negative number means that quorum is lost already, so deleted data alone never lowers it below 0.
  return Math.max(survives - deleted, Math.min(survives, 0))
}

function driftStatus({ drift, operation }: StatusReading, loginProblems: readonly unknown[]): DriftStatus {
  if (loginProblems.length > 0 && drift.kind === 'seen')
    return { notSeen: 'etcd-deploy cannot log in', changes: [], refused: [] }
  if (drift.kind === 'not-seen') return { notSeen: drift.why, changes: [], refused: [] }
  const changes = drift.changes.map(({ takesDown, host, what, why }) => {
    return { host, what, why, restarts: takesDown !== undefined }
  })
  // During a restore, hide the refusals: it renames the data itself, and following the advice for missing data would
  // cancel it.
  if (isRestore(operation)) return { notSeen: null, changes, refused: [] }
  const refused = drift.refused.map(({ code, host, message, next }) => ({ code, host: host ?? null, message, next }))
  return { notSeen: null, changes, refused }
}

function highest(values: (bigint | undefined)[]): bigint | undefined {
  const known = values.filter((value) => value !== undefined)
  return known.toSorted((a, b) => (a < b ? 1 : -1))[0]
}

function numberOrNull(value: bigint | undefined): number | null {
  return value === undefined ? null : Number(value)
}

/**
 * Returns 1 if something is broken, and 4 if it only needs attention, such as a hold, an unfinished operation or drift
 * (the hosts differ from the inventory).
 */
export function exitCodeFor(
  status: Omit<ClusterStatus, 'exitCode'>,
  sections: readonly StatusSection[],
): ClusterStatus['exitCode'] {
  const { alarms, quorum, brokenLinks, drift, operation } = status
  const members = status.members.filter(({ health }) => health !== 'held')
  const broken =
    quorum.survives < 0 ||
    members.some(({ health, hostReached, inInventory }) => health !== 'healthy' || (inInventory && !hostReached)) ||
    members.some(({ dataDeleted }) => dataDeleted === true) ||
    brokenLinks.length > 0 ||
    status.warnings.some(({ severity }) => severity === 'error') ||
    hasUnequalData(status) ||
    (alarms?.length ?? 0) > 0
  if (broken) return 1
  if (sections.some((section) => section.needsAttention(status))) return 4
  if (status.warnings.some(({ severity }) => severity === 'attention')) return 4
  const differs = drift.changes.length > 0 || drift.refused.length > 0
  const isAnyHeld = members.length < status.members.length
  return differs || isAnyHeld || operation !== null ? 4 : 0
}

/** The data of a held member cannot be compared, which is no failure. */
function hasUnequalData({ integrity, members }: Pick<ClusterStatus, 'integrity' | 'members'>): boolean {
  if (integrity?.verdict !== 'incomplete') return (integrity?.verdict ?? 'equal') !== 'equal'
  const isHeld = (name: string): boolean => members.some((member) => member.name === name && member.health === 'held')
  return integrity.members.some(({ name, hash }) => hash === null && !isHeld(name))
}

function database({ status, metrics, host }: MemberReading): MemberStatus['db'] {
  if (status === undefined) return null
  return {
    sizeBytes: status.dbSizeBytes,
    inUseBytes: status.dbSizeInUseBytes ?? metrics?.dbSizeInUseBytes ?? null,
    quotaBytes: status.quotaBytes ?? metrics?.quotaBytes ?? runningQuota(host?.process?.environment),
  }
}

function raft({ status, metrics }: MemberReading, leaderIndex: bigint | undefined): MemberStatus['raft'] {
  if (status === undefined) return null
  const applied = status.raftAppliedIndex ?? metrics?.proposalsApplied
  // Members are not read at the same instant, so a follower may seem to be ahead of its leader.
  const behind = applied === undefined || leaderIndex === undefined ? undefined : Number(leaderIndex - applied)
  return {
    term: Number(status.raftTerm),
    index: Number(status.raftIndex),
    appliedIndex: applied === undefined ? null : Number(applied),
    lag: behind === undefined ? null : Math.max(0, behind),
  }
}

/** Returns the raft index of the leader with the newest term. An isolated old leader may still report an older term. */
function leaderIndex(members: readonly MemberReading[]): bigint | undefined {
  const leaders = members.flatMap(({ status }) =>
    status !== undefined && status.leader === status.memberId ? [status] : [],
  )
  return leaders.toSorted((a, b) => Number(b.raftTerm - a.raftTerm))[0]?.raftIndex
}

function upSeconds({ host, metrics }: MemberReading, now: Date): number | null {
  if (host?.process !== undefined) return Math.max(0, Math.round(host.process.upS))
  if (host !== undefined || metrics?.startedAtMs === undefined) return null
  return Math.max(0, Math.round((now.getTime() - metrics.startedAtMs) / 1000))
}

/** The quota in the environment of the running process. Null if it is unknown or unlimited. */
function runningQuota(environment: Readonly<Record<string, string>> | undefined): number | null {
  const quota = environment && quotaOf(environment['ETCD_QUOTA_BACKEND_BYTES'])
  return quota === undefined || quota === Infinity ? null : quota
}
