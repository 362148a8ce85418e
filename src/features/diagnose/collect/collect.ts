import { getPriority, setPriority } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'

import { combineErrors, DeployError } from '#base/errors.ts'
import { plainWord } from '#base/plain-word.ts'
import { declaredCommands } from '#engine/command-traits.ts'
import { hostOf } from '#engine/observe.ts'
import { task } from '#engine/task.ts'
import { mergeHistories, readHistories } from '#features/history/api.ts'
import { observeMembers } from '#found/observe-members.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { recentlyLost } from '#observe/clients/notes.ts'
import { readClients } from '#observe/clients/read.ts'
import { compactsItself } from '#observe/data/compactor.ts'
import { membersWithoutQuorum, unstartedVoters } from '#observe/data/known-members.ts'
import { logFileOf } from '#observe/member-log.ts'
import { isHealthy, isLeaderless, memberOfNode, voterName, voters } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { memberConnector } from '#session/kv/open.ts'
import type { Session } from '#session/session.ts'
import { unreachableHosts } from '#session/stages/hosts-provider.ts'
import { examined } from '../examined.ts'
import { highest, ranked } from '../numbers.ts'
import type { Gap, HostRecord, Recording } from '../recording.ts'
import { LogReader, type LogRequest } from './log.ts'
import { readMetrics } from './metrics.ts'
import { readBlockedPorts } from './ports.ts'
import { readSample, sampleS, type Peers } from './sample.ts'
import type { RecordingSource } from './source.ts'
import { takingTurns, turns } from './turns.ts'
import { readWal } from './wal.ts'

export interface Period {
  sinceMs: number
  /** By default, the end of the sample. */
  untilMs: number | undefined
}

/** The time from the start of `collect` after which it stops reading the older parts of long logs. */
const budgetMs = 24_000

/** A host that is being read: how to reach it, and what has been read so far. */
interface Visit {
  source: RecordingSource
  record: HostRecord
  /** The ID of its etcd member. */
  id: string | undefined
  /**
   * Runs `read`. A failure becomes a warning and a gap in the record, and does not end the command, because a
   * struggling host is the one that matters.
   */
  attempt<T>(gap: Gap, read: () => Promise<T>): Promise<T | undefined>
}

/**
 * Reads all hosts into a recording, the data that `diagnose` analyses and that users may publish. First comes the
 * sample, a measurement of hosts and members for ten seconds, then the logs. In this order, the sample does not measure
 * the reading of the logs, and the logs cover its time.
 */
export async function collect(fullSession: Session, period: Period): Promise<Recording> {
  const deadlineMs = Date.now() + budgetMs
  // Load only one host at a time, so that the others still form a fast quorum. The argument of `turns` is the longest
  // time in milliseconds for which one host holds up the next.
  const connections = takingTurns(fullSession.connections, turns(2000 / fullSession.connections.size))
  // `lendsNothing`: install no temporary etcdctl on a host that has none.
  const { cluster, observed } = await observeMembers({ ...fullSession, connections, lendsNothing: true })
  const session = { ...fullSession, cluster }
  const nodes = cluster.nodes.filter(({ name }) => session.connections.get(name)?.kind === 'connected')
  const errors = unreachableHosts(cluster, observed).map(({ error }) => error)
  if (nodes.length === 0) throw combineErrors(errors, 'no host could be read')
  for (const { host, message, next } of errors) session.emit({ type: 'warning', host, message, next })
  const visits = nodes.map((node) => visitOf(session, node, reached(observed, node.name)))

  const fromMs = Date.now()
  const inTurn = turns(750 / visits.length)
  await task(session.emit, { id: 'sample', what: `sample the hosts for ${sampleS} s` }, () =>
    Promise.all(visits.map((visit) => inTurn(() => takeSample(session, visit, peersOf(cluster, observed))))),
  )
  const sampled = { fromMs, toMs: Date.now() }
  const { sinceMs, untilMs = sampled.toMs } = period
  const idOf = (name: string): string | undefined =>
    visits.find(({ record }) => record.name === name)?.id ?? memberOfNode(cluster, name, observed)?.id
  const nodesByMemberId = new Map(cluster.nodes.map(({ name }) => [idOf(name) ?? name, name]))
  const hostAddresses = new Set(
    [...cluster.nodes.map(({ peer }) => peer), ...reachedHosts(observed).flatMap(([, host]) => host.addresses)].map(
      ({ address }) => address,
    ),
  )
  const { wal, history } = await task(session.emit, { id: 'logs', what: 'read the logs' }, async () => {
    const walAndHistory = {
      wal: await readWrites(visits),
      history: await readHistory({ ...session, connections }, visits),
    }
    await readLogs(visits, { sinceMs, untilMs, names: nodesByMemberId, hostAddresses }, deadlineMs)
    return walAndHistory
  })
  await Promise.all([testClientPorts(visits), testPeerPorts(visits, sampled.fromMs)])
  const clusterIds = new Set(reachedHosts(observed).flatMap(([, { etcd }]) => etcd?.clusterId ?? []))
  const unstarted = unstartedVoters(await membersWithoutQuorum(session, observed))
  const hasRejectedClients = visits.some(({ record }) => record.events.some(({ kind }) => kind === 'client-rejected'))
  const alarms = activeAlarms(observed)
  const corrupt = alarms.filter(({ kind }) => kind === 'CORRUPT')
  return {
    v: 1,
    type: 'diagnose-recording',
    sinceMs,
    untilMs,
    sampled,
    hosts: cluster.nodes.map(
      ({ name }) =>
        visits.find(({ record }) => record.name === name)?.record ?? { ...emptyRecord(name), gaps: ['host'] },
    ),
    wal,
    // With several clusters on the hosts, the member list may be that of the wrong one.
    voters: clusterIds.size > 1 ? undefined : voters(cluster, observed).map(({ name }) => plainWord(name)),
    unstarted: unstarted.length === 0 ? undefined : unstarted.map(({ id, node = id }) => plainWord(node)),
    isOutOfSpace: alarms.some(({ kind }) => kind === 'NOSPACE'),
    // etcd reports the member ID 0 if it cannot tell which member is corrupt.
    corrupt:
      corrupt.length === 0
        ? undefined
        : corrupt.flatMap(({ memberId: id }) => (id === '0' ? [] : plainWord(voterName(cluster, observed, { id })))),
    compactsItself: reachedHosts(observed).some(([, { process }]) => compactsItself(process?.environment)),
    deliveries: (cluster.deliveries ?? []).map(({ client, machine }) => ({
      client: plainWord(cluster.tls.clients[client]?.cn || client),
      machine: plainWord(machine.name),
    })),
    cutOffClients: hasRejectedClients ? [...recentlyLost(await readClients(session, 'if-needed'))] : undefined,
    createdAtMs: history[0]?.command === 'up' ? history[0].endedMs : undefined,
    // Keep the commands of the period, and the last one before it, which may have stopped the cluster.
    history: history
      .filter(({ atMs }, index) => atMs <= untilMs && (history[index + 1]?.atMs ?? Infinity) >= sinceMs)
      .slice(-1000),
  }
}

function emptyRecord(name: string): HostRecord {
  return { name, member: 'unknown', gaps: [], logLines: 0, completeFromMs: Date.now(), events: [] }
}

function visitOf(
  { cluster, connections, signal, emit }: Session,
  node: Node,
  hostState: ReachedHost | undefined,
): Visit {
  const record = {
    ...emptyRecord(node.name),
    version: hostState?.etcd?.status?.version,
    member: memberState(hostState),
  }
  if (hostState?.etcd?.login !== undefined) record.usesPassword = true
  if (/^(?:warn|error|d?panic|fatal)$/.test(hostState?.process?.environment['ETCD_LOG_LEVEL'] ?? ''))
    record.gaps.push('log-level')
  // `node.found` describes a member that another tool has set up, with its own unit and data directory.
  const starter = node.found?.starter
  const source = {
    host: hostOf(connections, node.name),
    node,
    unit: starter?.kind === 'unit' ? starter.name : `${cluster.service.name}.service`,
    logFile: logFileOf(node, hostState?.process?.environment['ETCD_LOG_OUTPUTS']),
    dataDir: (node.found && node.foundData) ?? clusterOn(cluster, node).paths.data,
    signal,
  }
  const attempt: Visit['attempt'] = (gap, read) =>
    read().catch((error: Error) => {
      signal.throwIfAborted()
      if (record.gaps.includes(gap)) return undefined
      record.gaps.push(gap)
      const answer = error instanceof DeployError && error.answered ? `: ${error.answered}` : ''
      emit({ type: 'warning', host: node.name, message: `${gap} not read: ${error.message}${answer}` })
      return undefined
    })
  return { source, record, id: hostState?.etcd?.status?.memberId ?? hostState?.logIds?.memberId, attempt }
}

function memberState(hostState: ReachedHost | undefined): HostRecord['member'] {
  if (hostState === undefined) return 'unknown'
  if (hostState.process === undefined) return 'stopped'
  if (isHealthy(hostState)) return 'serves'
  return isLeaderless(hostState) ? 'no-leader' : 'silent'
}

function peersOf({ nodes }: Cluster, observed: ObservedState): Peers {
  const observedAddresses = reachedHosts(observed).flatMap(([name, hostState]) =>
    hostState.addresses.map(({ address }) => [address, name] as const),
  )
  const inventoryAddresses = nodes.map(({ name, peer }) => [peer.address, name] as const)
  return {
    ports: [...new Set(nodes.map(({ peer }) => peer.port))],
    names: new Map([...observedAddresses, ...inventoryAddresses]),
  }
}

async function takeSample(session: Session, visit: Visit, peers: Peers): Promise<void> {
  const { source, record, attempt } = visit
  const connector =
    record.member === 'stopped' ? undefined : await attempt('metrics', () => memberConnector(session, record.name))
  const metricsAfter = async (delayMs: number) => {
    await sleep(delayMs, undefined, { signal: session.signal })
    return connector && attempt('metrics', () => readMetrics(connector, session.signal))
  }
  const [before, after, hostSample] = await Promise.all([
    metricsAfter(0),
    metricsAfter(1000 * sampleS),
    attempt('sample', () => readSample(source, peers)),
  ])
  addToRecord(record, { ...hostSample, before: before?.metrics, after: after?.metrics })
  visit.id ??= after?.id
  if (after !== undefined) record.member = after.metrics.figures.hasLeader === 1 ? 'serves' : 'no-leader'
}

async function readLogs(
  visits: readonly Visit[],
  request: Omit<LogRequest, 'offsetMs'>,
  deadlineMs: number,
): Promise<void> {
  const logs = visits.map((visit) => {
    const { leastMs = 0, mostMs = 0 } = visit.record.clock ?? {}
    // The host's clock is ahead by between `leastMs` and `mostMs`. Correct the times of its log only if it is surely
    // more than half a second off.
    const offsetMs = leastMs > 500 || mostMs < -500 ? leastMs : 0
    return { ...visit, reader: new LogReader(visit.source, { ...request, offsetMs }) }
  })
  // Lower the priority for parsing, because the controller may share its machine with a member or a client.
  setPriority(Math.max(10, getPriority()))
  const inTurn = turns(4000 / visits.length)
  await Promise.all(logs.map(({ reader, attempt }) => inTurn(() => attempt('log', () => reader.readNewest()))))
  const cutOff = logs.filter(({ reader, record }) => reader.isCut && !record.gaps.includes('log'))
  for (const [done, { reader, attempt }] of cutOff.entries()) {
    // Share the remaining time among the logs that are still to be read.
    const seconds = Math.max(1, Math.round((deadlineMs - Date.now()) / 1000 / (cutOff.length - done)))
    await attempt('log', () => reader.sample(seconds))
  }
  for (const { reader, record } of logs) addToRecord(record, reader.result())
}

/**
 * Tests whether client ports can be reached. etcd logs each test connection, so this runs after the logs are read, and
 * only for members without clients.
 */
async function testClientPorts(visits: readonly Visit[]): Promise<void> {
  const withoutClients = visits.filter(
    ({ record }) => record.member === 'serves' && examined(record).hasClients === false,
  )
  const testFrom = async ({ source, record, attempt }: Visit): Promise<void> => {
    const nodes = withoutClients.map((each) => each.source.node).filter((node) => node !== source.node)
    const ports = nodes.map(({ name, client }) => ({ name, ...client }))
    // A refused connection shows that the packets arrive, so it does not count as blocked.
    if (ports.length > 0)
      record.blockedPorts = await attempt('ports', () => readBlockedPorts(source, ports, ['open', 'refused']))
  }
  const serving = visits.filter(({ record }) => record.member === 'serves')
  // Test from at most three hosts.
  await Promise.all(serving.slice(0, 3).map(testFrom))
}

/**
 * Tests whether peer ports can be reached. etcd logs each test connection, so this tests only the links between serving
 * members that still log the loss of each other.
 */
async function testPeerPorts(visits: readonly Visit[], sinceMs: number): Promise<void> {
  const serving = visits.filter(({ record }) => record.after?.figures.hasLeader === 1)
  const hasLostPeer = (one: HostRecord, other: HostRecord): boolean =>
    one !== other &&
    one.events.some(({ kind, peer, atMs }) => kind === 'peer-lost' && peer === other.name && atMs >= sinceMs)
  const testFrom = async ({ source, record, attempt }: Visit): Promise<void> => {
    const ports = serving
      .filter((other) => hasLostPeer(record, other.record) || hasLostPeer(other.record, record))
      .map(({ source: { node } }) => ({ name: node.name, ...node.peer }))
    if (ports.length > 0) record.blockedPeers = await attempt('ports', () => readBlockedPorts(source, ports, ['open']))
  }
  await Promise.all(serving.map(testFrom))
}

function addToRecord(record: HostRecord, fields: Partial<HostRecord>): void {
  Object.assign(record, fields, { gaps: [...new Set([...record.gaps, ...(fields.gaps ?? [])])] })
}

/** Reads the WAL of one member, as all have the same writes. Prefers a follower that keeps up, to spare the leader. */
async function readWrites(visits: readonly Visit[]): Promise<Recording['wal']> {
  const newestCommitted = highest(visits, ({ record }) => record.before?.figures.committed)
  // 2 for a follower that keeps up, 1 for the leader, 0 for a follower that lags, and least without metrics.
  const fitness = ({ record: { after } }: Visit): number =>
    after === undefined ? -2 : 2 * Number(after.figures.committed >= newestCommitted) - after.figures.isLeader
  for (const { source, record, attempt } of ranked(visits, fitness).slice(0, 2)) {
    const { before, after } = record
    const wal = before && after && (await attempt('wal', () => readWal(source, before, after)))
    if (wal !== undefined) return wal
  }
  return undefined
}

async function readHistory(session: Session, visits: readonly Visit[]): Promise<Recording['history']> {
  const { outputs } = await readHistories(session, { limitMs: 10_000 })
  if (outputs.length === 0) for (const { record } of visits) record.gaps.push('history')
  return mergeHistories(outputs, session.cluster.name).flatMap(({ time, ended, command: line, allowsDowntime }) => {
    const [, first, second] = /^(?:etcd-deploy )?(?:--\S+ )*([a-z][a-z-]{0,19})(?: (\S*)|$)/.exec(line) ?? []
    // Keep the second word only if it is a subcommand. A recording is published, so it must not have arguments.
    const command = declaredCommands().has(`${first} ${second}`) ? `${first} ${second}` : first
    if (command === undefined) return []
    const times = { atMs: pastMs(time), endedMs: ended === undefined ? undefined : pastMs(ended) }
    // Entries written by etcd-deploy 1.1.0 and earlier lack `allowsDowntime`, so look for the option in the command
    // line.
    return [{ ...times, command, allowsDowntime: allowsDowntime ?? line.includes('--allow-downtime') }]
  })
}

/**
 * Limits a time to the range from 1970 until now. A host may report any year, which the recording's schema would
 * reject.
 */
function pastMs(time: string): number {
  return Math.max(0, Math.min(Date.parse(time), Date.now()))
}
