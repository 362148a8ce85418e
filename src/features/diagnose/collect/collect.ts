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
import { isHealthy, isLeaderless, memberOfNode, nameOf, voters } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { lineToMember } from '#session/kv/open.ts'
import type { Session } from '#session/session.ts'
import { unreachableHosts } from '#session/stages/hosts-provider.ts'
import { examined } from '../examined.ts'
import { highest, ranked } from '../numbers.ts'
import type { Gap, HostRecord, Recording } from '../recording.ts'
import { LogReader, type LogRequest } from './log.ts'
import { readMetrics } from './metrics.ts'
import { readBlockedPorts } from './ports.ts'
import { readSample, sampleS, type Peers } from './sample.ts'
import type { Source } from './source.ts'
import { takingTurns, turns } from './turns.ts'
import { readWal } from './wal.ts'

export interface Period {
  sinceMs: number
  /** By default, the end of the sample. */
  untilMs: number | undefined
}

/** The sampling of long logs ends this long after the start. */
const budgetMs = 24_000

/** A host while it is read. */
interface Visit {
  source: Source
  record: HostRecord
  id: string | undefined
  /** A part that cannot be read becomes a warning and a gap, because a struggling host is the one that matters. */
  attempt<T>(gap: Gap, read: () => Promise<T>): Promise<T | undefined>
}

/** Samples the present first, so that the sample does not measure the reading of the logs, and the logs cover it. */
export async function collect(connected: Session, period: Period): Promise<Recording> {
  const deadlineMs = Date.now() + budgetMs
  const connections = takingTurns(connected.connections, turns(2000 / connected.connections.size))
  const { cluster, observed } = await observeMembers({ ...connected, connections, lendsNothing: true })
  const session = { ...connected, cluster }
  const nodes = cluster.nodes.filter(({ name }) => session.connections.get(name)?.kind === 'connected')
  const errors = unreachableHosts(cluster, observed).map(({ error }) => error)
  if (nodes.length === 0) throw combineErrors(errors, 'no host could be read')
  for (const { host, message, next } of errors) session.emit({ type: 'warning', host, message, next })
  const visits = nodes.map((node) => visitOf(session, node, reached(observed, node.name)))

  const fromMs = Date.now()
  const inTurn = turns(750 / visits.length)
  await task(session.emit, { id: 'sample', what: `sample the hosts for ${sampleS} s` }, () =>
    Promise.all(visits.map((visit) => inTurn(() => readPresent(session, visit, peersOf(cluster, observed))))),
  )
  const sampled = { fromMs, toMs: Date.now() }
  const { sinceMs, untilMs = sampled.toMs } = period
  const idOf = (name: string): string | undefined =>
    visits.find(({ record }) => record.name === name)?.id ?? memberOfNode(cluster, name, observed)?.id
  const names = new Map(cluster.nodes.map(({ name }) => [idOf(name) ?? name, name]))
  const { wal, history } = await task(session.emit, { id: 'logs', what: 'read the logs' }, async () => {
    const short = { wal: await readWrites(visits), history: await readHistory({ ...session, connections }, visits) }
    await readLogs(visits, { sinceMs, untilMs, names }, deadlineMs)
    return short
  })
  await Promise.all([testClientPorts(visits), testPeerPorts(visits, sampled.fromMs)])
  const clusterIds = new Set(reachedHosts(observed).flatMap(([, { etcd }]) => etcd?.clusterId ?? []))
  const unstarted = unstartedVoters(await membersWithoutQuorum(session, observed))
  const hasRejected = visits.some(({ record }) => record.events.some(({ kind }) => kind === 'client-rejected'))
  const alarms = activeAlarms(observed)
  const corrupt = alarms.filter(({ kind }) => kind === 'CORRUPT')
  return {
    v: 1,
    type: 'diagnose-recording',
    sinceMs,
    untilMs,
    sampled,
    hosts: cluster.nodes.map(
      ({ name }) => visits.find(({ record }) => record.name === name)?.record ?? { ...unread(name), gaps: ['host'] },
    ),
    wal,
    // With several clusters on the hosts, the member list may be that of the wrong one.
    voters: clusterIds.size > 1 ? undefined : voters(cluster, observed).map(({ name }) => plainWord(name)),
    unstarted: unstarted.length === 0 ? undefined : unstarted.map(({ id, node = id }) => plainWord(node)),
    isOutOfSpace: alarms.some(({ kind }) => kind === 'NOSPACE'),
    corrupt:
      corrupt.length === 0
        ? undefined
        : corrupt.flatMap(({ memberId: id }) => (id === '0' ? [] : plainWord(nameOf(cluster, observed, { id })))),
    compactsItself: reachedHosts(observed).some(([, { process }]) => compactsItself(process?.environment)),
    deliveries: (cluster.deliveries ?? []).map(({ client, machine }) => ({
      client: plainWord(cluster.tls.clients[client]?.cn || client),
      machine: plainWord(machine.name),
    })),
    cutOffClients: hasRejected ? [...recentlyLost(await readClients(session, 'if-needed'))] : undefined,
    createdAtMs: history[0]?.command === 'up' ? history[0].endedMs : undefined,
    history: history
      .filter(({ atMs }, at) => atMs <= untilMs && (history[at + 1]?.atMs ?? Infinity) >= sinceMs)
      .slice(-1000),
  }
}

function unread(name: string): HostRecord {
  return { name, member: 'unknown', gaps: [], logLines: 0, completeFromMs: Date.now(), events: [] }
}

function visitOf({ cluster, connections, signal, emit }: Session, node: Node, on: ReachedHost | undefined): Visit {
  const record = { ...unread(node.name), version: on?.etcd?.status?.version, member: stateOf(on) }
  if (on?.etcd?.login !== undefined) record.usesPassword = true
  if (/^(?:warn|error|d?panic|fatal)$/.test(on?.process?.environment['ETCD_LOG_LEVEL'] ?? ''))
    record.gaps.push('log-level')
  const starter = node.found?.starter
  const source = {
    host: hostOf(connections, node.name),
    node,
    unit: starter?.kind === 'unit' ? starter.name : `${cluster.service.name}.service`,
    logFile: logFileOf(node, on?.process?.environment['ETCD_LOG_OUTPUTS']),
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
  return { source, record, id: on?.etcd?.status?.memberId ?? on?.logIds?.memberId, attempt }
}

function stateOf(on: ReachedHost | undefined): HostRecord['member'] {
  if (on === undefined) return 'unknown'
  if (on.process === undefined) return 'stopped'
  if (isHealthy(on)) return 'serves'
  return isLeaderless(on) ? 'no-leader' : 'silent'
}

function peersOf({ nodes }: Cluster, observed: ObservedState): Peers {
  const ofHosts = reachedHosts(observed).flatMap(([name, on]) =>
    on.addresses.map(({ address }) => [address, name] as const),
  )
  const ofInventory = nodes.map(({ name, peer }) => [peer.address, name] as const)
  return { ports: [...new Set(nodes.map(({ peer }) => peer.port))], names: new Map([...ofHosts, ...ofInventory]) }
}

async function readPresent(session: Session, visit: Visit, peers: Peers): Promise<void> {
  const { source, record, attempt } = visit
  const line =
    record.member === 'stopped' ? undefined : await attempt('metrics', () => lineToMember(session, record.name))
  const metricsAfter = async (delayMs: number) => {
    await sleep(delayMs, undefined, { signal: session.signal })
    return line && attempt('metrics', () => readMetrics(line, session.signal))
  }
  const [before, after, ofHost] = await Promise.all([
    metricsAfter(0),
    metricsAfter(1000 * sampleS),
    attempt('sample', () => readSample(source, peers)),
  ])
  note(record, { ...ofHost, before: before?.metrics, after: after?.metrics })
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
    const offsetMs = leastMs > 500 || mostMs < -500 ? leastMs : 0
    return { ...visit, reader: new LogReader(visit.source, { ...request, offsetMs }) }
  })
  // The controller may share its machine with a member or a client.
  setPriority(Math.max(10, getPriority()))
  const inTurn = turns(4000 / visits.length)
  await Promise.all(logs.map(({ reader, attempt }) => inTurn(() => attempt('log', () => reader.readNewest()))))
  const long = logs.filter(({ reader, record }) => reader.isCut && !record.gaps.includes('log'))
  for (const [done, { reader, attempt }] of long.entries()) {
    const seconds = Math.max(1, Math.round((deadlineMs - Date.now()) / 1000 / (long.length - done)))
    await attempt('log', () => reader.sample(seconds))
  }
  for (const { reader, record } of logs) note(record, reader.result())
}

/** Runs last, and only for members without clients, because etcd logs each such connection. */
async function testClientPorts(visits: readonly Visit[]): Promise<void> {
  const unused = visits.filter(({ record }) => record.member === 'serves' && examined(record).hasClients === false)
  const testFrom = async ({ source, record, attempt }: Visit): Promise<void> => {
    const nodes = unused.map((each) => each.source.node).filter((node) => node !== source.node)
    const ports = nodes.map(({ name, client }) => ({ name, ...client }))
    // A refusal shows that the packets arrive.
    if (ports.length > 0)
      record.blockedPorts = await attempt('ports', () => readBlockedPorts(source, ports, ['open', 'refused']))
  }
  const served = visits.filter(({ record }) => record.member === 'serves')
  await Promise.all(served.slice(0, 3).map(testFrom))
}

/** Tests only the links between serving members that still complain about each other, for the same reason. */
async function testPeerPorts(visits: readonly Visit[], sinceMs: number): Promise<void> {
  const served = visits.filter(({ record }) => record.after?.figures.hasLeader === 1)
  const misses = (one: HostRecord, other: HostRecord): boolean =>
    one !== other &&
    one.events.some(({ kind, peer, atMs }) => kind === 'peer-lost' && peer === other.name && atMs >= sinceMs)
  const testFrom = async ({ source, record, attempt }: Visit): Promise<void> => {
    const ports = served
      .filter((other) => misses(record, other.record) || misses(other.record, record))
      .map(({ source: { node } }) => ({ name: node.name, ...node.peer }))
    if (ports.length > 0) record.blockedPeers = await attempt('ports', () => readBlockedPorts(source, ports, ['open']))
  }
  await Promise.all(served.map(testFrom))
}

function note(record: HostRecord, news: Partial<HostRecord>): void {
  Object.assign(record, news, { gaps: [...new Set([...record.gaps, ...(news.gaps ?? [])])] })
}

/** All members have the same writes. This prefers a follower that keeps up, to spare the leader. */
async function readWrites(visits: readonly Visit[]): Promise<Recording['wal']> {
  const newest = highest(visits, ({ record }) => record.before?.figures.committed)
  const fitness = ({ record: { after } }: Visit): number =>
    after === undefined ? -2 : 2 * Number(after.figures.committed >= newest) - after.figures.isLeader
  for (const { source, record, attempt } of ranked(visits, fitness).slice(0, 2)) {
    const { before, after } = record
    const wal = before && after && (await attempt('wal', () => readWal(source, before, after)))
    if (wal !== undefined) return wal
  }
  return undefined
}

async function readHistory(session: Session, visits: readonly Visit[]): Promise<Recording['history']> {
  const { outputs } = await readHistories(session, 10_000)
  if (outputs.length === 0) for (const { record } of visits) record.gaps.push('history')
  return mergeHistories(outputs, session.cluster.name).flatMap(({ time, ended, command: line, allowsDowntime }) => {
    const [, first, second] = /^(?:etcd-deploy )?(?:--\S+ )*([a-z][a-z-]{0,19})(?: (\S*)|$)/.exec(line) ?? []
    // Any other second word is an argument, which a recording must not have.
    const command = declaredCommands().has(`${first} ${second}`) ? `${first} ${second}` : first
    if (command === undefined) return []
    const times = { atMs: pastMs(time), endedMs: ended === undefined ? undefined : pastMs(ended) }
    // Entries of 1.1.0 and earlier have only the flag.
    return [{ ...times, command, allowsDowntime: allowsDowntime ?? line.includes('--allow-downtime') }]
  })
}

/** A host may report any year, which a recording cannot hold. */
function pastMs(time: string): number {
  return Math.max(0, Math.min(Date.parse(time), Date.now()))
}
