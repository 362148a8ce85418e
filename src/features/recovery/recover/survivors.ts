import { shellFile } from '#base/shell-file.ts'
import type { EtcdChange } from '#desired/state.ts'
import { hostOf } from '#engine/observe.ts'
import { refuse } from '#engine/refuse.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import { parseEndpointStatus } from '#etcd/etcdctl-output.ts'
import { storedRevision } from '#etcd/snapshot/locks.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { databaseOf, readDatabasesOn, readPages } from '#observe/data/host-file.ts'
import { hasCompleteData, survivorsOf } from '#observe/data/member-data.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { observeHosts } from '#observe/hosts.ts'
import { withAllPartitions } from '#observe/partitions.ts'
import { reached, withHost, type ObservedState, type ReachedHost } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { unreachableHosts } from '#session/stages/hosts-provider.ts'
import { hostChange, stopped } from '#steps/host-change.ts'
import { changeHosts, stopMembers, throwAll } from '../restore/stop-members.ts'
import { checkNoLeader } from './refusals.ts'

/**
 * Prepares the survivors of a lost quorum (the members whose hosts answer and have their database), so that `recover`
 * can compare their data. Each ends up stopped, with its write-ahead log applied to its database; for that, stopped
 * ones are started once. Returns the reason for each survivor whose database cannot be trusted.
 *
 * The caller holds the locks of the hosts. If the cluster has split, `partition` has the side that the user has chosen.
 */
export async function settleSurvivors(
  session: Session,
  before: ObservedState,
  partition?: readonly NodeName[],
): Promise<Map<NodeName, string>> {
  const { cluster } = session
  const doubts = new Map<NodeName, string>()
  const survivors = partition ?? survivorsOf(cluster, before)
  const starts = cluster.nodes.flatMap((node) => {
    const hostState = reached(before, node.name)
    if (hostState === undefined || !survivors.includes(node.name) || hostState.unit.active === 'active') return []
    // A member that is `apart` belongs to a separate cluster, and running it could end the others. Start it only if the
    // user chose it.
    if (hostState.apart !== undefined && partition === undefined) return []
    // The peers of a removed member would make it exit at once, and they have all the data that it had.
    if (isListedAsRemoved(hostState, survivors, before)) return []
    if (hasCompleteData(clusterOn(cluster, node), hostState))
      return [
        startOnce(cluster, node, () => doubts.set(node.name, 'it cannot start, so its log may have later writes')),
      ]
    doubts.set(node.name, 'its log is missing')
    return []
  })
  // A member that cannot start is no error: it is among the doubts.
  throwAll((await changeHosts(session, starts, 1)).filter(({ host = '' }) => !doubts.has(host)))
  // The members that were started may have found a leader, and the network may have healed during the questions.
  const [leaderless, storedRevisions] = await Promise.all([
    starts.length === 0 ? stillLeaderless(session, before) : undefined,
    Promise.all(survivors.map((name) => revisionInFile(session, name))),
  ])
  const observed = leaderless ?? (await observeHosts(session))
  refuse(session, [
    ...unreachableHosts(cluster, observed),
    ...(partition === undefined ? checkNoLeader(cluster, observed) : []),
  ])
  for (const name of survivors)
    if (reached(observed, name)?.etcd?.status?.errors.some((error) => error.includes('CORRUPT')) === true)
      doubts.set(name, 'it reports the alarm CORRUPT')
  // Members whose database is complete are killed, as a graceful stop without a leader takes seconds.
  const fullyStored = survivors.filter((name, index) => hasStoredAll(reached(observed, name), storedRevisions[index]))
  const kills = fullyStored.map((name) => stopAtOnce(cluster, name))
  // Batches of changes (waves) are numbered from 1. The starts and the kills each take a number unless there are none.
  const wave = starts.length === 0 ? 1 : 2
  throwAll(await changeHosts(session, kills, wave))
  const afterKills = kills.reduce((state, { predict }) => predict(state), withAllPartitions(observed))
  await stopMembers(session, afterKills, wave + Math.min(1, kills.length))
  return doubts
}

/** Returns undefined if the database cannot be read, or changes meanwhile. */
export async function revisionInFile(session: Session, host: NodeName): Promise<number | undefined> {
  const [database] = await readDatabasesOn(session, [host])
  return database && unlessFailing(session, readPages(session, database, storedRevision))
}

/**
 * Whether a member without a leader has written all that it has to its database, whose revision is `stored`. Changes of
 * leases and users do not show in the revision, but etcd writes them within 100 ms unless its batch interval is set.
 */
export function hasStoredAll(hostState: ReachedHost | undefined, stored: number | undefined): boolean {
  const status = hostState?.etcd?.status
  if (hostState?.process === undefined || status === undefined || stored === undefined) return false
  const isIdle = status.leader === undefined && status.raftAppliedIndex === status.raftIndex
  const writesSoon = hostState.process.environment['ETCD_BACKEND_BATCH_INTERVAL'] === undefined
  return isIdle && writesSoon && Math.max(1, stored) >= status.revision
}

function stopAtOnce({ service }: Cluster, host: NodeName): EtcdChange {
  const script = { text: stopLeaderless, args: [`${service.name}.service`] }
  return hostChange(host, {
    what: 'stop the member',
    why: 'its data is needed',
    script,
    timeoutMs: 150_000,
    after: stopped,
  })
}

/**
 * Returns the observed state with a new status of each surviving member, if all report that they have no leader. A full
 * reading of the hosts would wait for a leader.
 */
async function stillLeaderless(session: Session, before: ObservedState): Promise<ObservedState | undefined> {
  const { cluster, connections, signal } = session
  const options = { what: 'ask the member for its leader', signal, timeoutMs: 15_000 }
  const survivors = cluster.nodes.filter(({ name }) => survivorsOf(cluster, before).includes(name))
  const answers = await Promise.all(
    survivors.map(async (node) => {
      const script = { text: askStatus, args: memberAccess(cluster, node) }
      const { stdout } = await runScript(hostOf(connections, node.name), script, options)
      return { name: node.name, status: parseEndpointStatus(stdout) }
    }),
  )
  if (answers.some(({ status }) => status === undefined || status.leader !== undefined)) return undefined
  return answers.reduce(
    (state, { name, status }) => withHost(state, name, ({ etcd }) => ({ etcd: etcd && { ...etcd, status } })),
    before,
  )
}

/**
 * Asks the running survivors how many keys they have. The numbers are only for the user: the choice compares the
 * databases after the stop. A member that needs a password cannot answer without quorum.
 */
export async function countKeys(session: Session, observed: ObservedState): Promise<Map<NodeName, number>> {
  const { cluster, connections, signal } = session
  const options = { what: 'count the keys', signal, timeoutMs: 15_000 }
  const counts = cluster.nodes
    .filter(({ name }) => reached(observed, name)?.etcd?.status !== undefined)
    .map(async (node): Promise<[NodeName, number][]> => {
      const script = { text: countKeysScript, args: memberAccess(cluster, node) }
      const answer = await unlessFailing(session, runScript(hostOf(connections, node.name), script, options))
      return answer !== undefined && /^\d{1,15}\n?$/.test(answer.stdout) ? [[node.name, Number(answer.stdout)]] : []
    })
  return new Map((await Promise.all(counts)).flat())
}

function isListedAsRemoved({ logIds }: ReachedHost, survivors: readonly NodeName[], observed: ObservedState): boolean {
  return survivors.some((name) => {
    const hostState = reached(observed, name)
    return hostState?.storedList?.removed.includes(logIds?.memberId ?? '') === true && hostState.apart === undefined
  })
}

function startOnce(cluster: Cluster, node: Node, onCannotRun: () => void): EtcdChange {
  const what = 'let the member apply its log'
  const patienceS = Math.ceil(node.timeouts.startMs / 1000)
  return hostChange(node.name, {
    what,
    why: 'after a crash, its database lacks the last writes',
    script: {
      text: applyLog,
      args: [databaseOf(cluster, node.name), String(quietS), String(patienceS), ...memberAccess(cluster, node)],
    },
    timeoutMs: node.timeouts.startMs + 1_800_000,
    explain: (failure) => {
      if (failure.code !== exitCannotRun) return scriptFailure(node.name, what, failure)
      onCannotRun()
      return { host: node.name, message: 'the member cannot start', answered: failure.stderr }
    },
    after: () => ({}),
  })
}

/**
 * The log counts as applied once the database is unchanged for this long. etcd commits every 100 ms while it applies.
 */
const quietS = 3
const exitCannotRun = 7
const askStatus = shellFile(import.meta.url, './ask-status.sh')
const countKeysScript = shellFile(import.meta.url, './count-keys.sh')
const stopLeaderless = shellFile(import.meta.url, './stop-leaderless.sh')
const applyLog = shellFile(import.meta.url, './apply-log.sh')
