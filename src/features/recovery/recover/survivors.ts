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
import { databaseOf, databasesOn, readPages } from '#observe/data/host-file.ts'
import { hasWholeMember, survivorsOf } from '#observe/data/member-data.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { observeHosts } from '#observe/hosts.ts'
import { withAllSides } from '#observe/sides.ts'
import { reached, withHost, type ObservedState, type ReachedHost } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { unreachableHosts } from '#session/stages/hosts-provider.ts'
import { hostChange, stopped } from '#steps/host-change.ts'
import { changeHosts, stopMembers, throwAll } from '../restore/stop-members.ts'
import { checkNoLeader } from './refusals.ts'

/**
 * Stops all survivors, each with its log applied to its database. Returns the reason for each survivor whose database
 * cannot be trusted. The caller holds the locks. With `side`, only the data of these hosts matters.
 */
export async function settleSurvivors(
  session: Session,
  before: ObservedState,
  side?: readonly NodeName[],
): Promise<Map<NodeName, string>> {
  const { cluster } = session
  const doubts = new Map<NodeName, string>()
  const survivors = side ?? survivorsOf(cluster, before)
  const starts = cluster.nodes.flatMap((node) => {
    const on = reached(before, node.name)
    if (on === undefined || !survivors.includes(node.name) || on.unit.active === 'active') return []
    // Unless the user has chosen its side, it must not run beside the others, which it would end.
    if (on.apart !== undefined && side === undefined) return []
    // Its peers would end it at once, and they have all that it had until its removal.
    if (isRemoved(on, survivors, before)) return []
    if (hasWholeMember(clusterOn(cluster, node), on))
      return [
        startOnce(cluster, node, () => doubts.set(node.name, 'it cannot start, so its log may have later writes')),
      ]
    doubts.set(node.name, 'its log is missing')
    return []
  })
  throwAll((await changeHosts(session, starts, 1)).filter(({ host = '' }) => !doubts.has(host)))
  // The members that were started may have found a leader, and the network may have healed during the questions.
  const [asked, stored] = await Promise.all([
    starts.length === 0 ? stillLeaderless(session, before) : undefined,
    Promise.all(survivors.map((name) => revisionInFile(session, name))),
  ])
  const observed = asked ?? (await observeHosts(session))
  refuse(session, [
    ...unreachableHosts(cluster, observed),
    ...(side === undefined ? checkNoLeader(cluster, observed) : []),
  ])
  for (const name of survivors)
    if (reached(observed, name)?.etcd?.status?.errors.some((error) => error.includes('CORRUPT')) === true)
      doubts.set(name, 'it reports the alarm CORRUPT')
  const idle = survivors.filter((name, index) => hasStoredAll(reached(observed, name), stored[index]))
  const kills = idle.map((name) => stopAtOnce(cluster, name))
  const wave = starts.length === 0 ? 1 : 2
  throwAll(await changeHosts(session, kills, wave))
  const left = kills.reduce((state, { predict }) => predict(state), withAllSides(observed))
  await stopMembers(session, left, wave + Math.min(1, kills.length))
  return doubts
}

/** Returns undefined if the database cannot be read, or changes meanwhile. */
export async function revisionInFile(session: Session, host: NodeName): Promise<number | undefined> {
  const [database] = await databasesOn(session, [host])
  return database && unlessFailing(session, readPages(session, database, storedRevision))
}

/**
 * Whether a member without a leader has written all that it has to its database. Leases and users have no revision, but
 * by default etcd writes them within 100 ms.
 */
export function hasStoredAll(on: ReachedHost | undefined, stored: number | undefined): boolean {
  const status = on?.etcd?.status
  if (on?.process === undefined || status === undefined || stored === undefined) return false
  const isIdle = status.leader === undefined && status.raftAppliedIndex === status.raftIndex
  const writesSoon = on.process.environment['ETCD_BACKEND_BATCH_INTERVAL'] === undefined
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
      const script = { text: count, args: memberAccess(cluster, node) }
      const answer = await unlessFailing(session, runScript(hostOf(connections, node.name), script, options))
      return answer !== undefined && /^\d{1,15}\n?$/.test(answer.stdout) ? [[node.name, Number(answer.stdout)]] : []
    })
  return new Map((await Promise.all(counts)).flat())
}

function isRemoved({ logIds }: ReachedHost, survivors: readonly NodeName[], observed: ObservedState): boolean {
  return survivors.some((name) => {
    const on = reached(observed, name)
    return on?.storedList?.removed.includes(logIds?.memberId ?? '') === true && on.apart === undefined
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

/** etcd commits its database every 100 ms while it applies entries. */
const quietS = 3
const exitCannotRun = 7
const askStatus = shellFile(import.meta.url, './ask-status.sh')
const count = shellFile(import.meta.url, './count-keys.sh')
const stopLeaderless = shellFile(import.meta.url, './stop-leaderless.sh')
const applyLog = shellFile(import.meta.url, './apply-log.sh')
