import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { EtcdChange } from '#desired/state.ts'
import { hostOf } from '#engine/observe.ts'
import { refuse } from '#engine/refuse.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import { parseEndpointStatus } from '#etcd/etcdctl-output.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import { storedRevision } from '#etcd/snapshot/locks.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { readDatabasesOn, readPages } from '#observe/data/host-file.ts'
import { hasCompleteData, survivorsOf } from '#observe/data/member-data.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { observeHosts } from '#observe/hosts.ts'
import { waitsForPeers } from '#observe/members.ts'
import { withAllPartitions } from '#observe/partitions.ts'
import { reached, withHost, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { endHoldsForRepair } from '#session/holds.ts'
import type { Session } from '#session/session.ts'
import { unreachableHosts } from '#session/stages/hosts-provider.ts'
import { hostChange, stopped } from '#steps/host-change.ts'
import { changeHosts, stopMembers, throwAll } from '../restore/stop-members.ts'
import { checkNoLeader } from './refusals.ts'

/**
 * Stops the survivors of a lost quorum (the members whose hosts answer and have their database), so that `recover` can
 * compare their data. Refuses if one of them has a leader; to find that out, stopped ones are started once. Returns
 * the reason for each survivor whose database cannot be trusted.
 *
 * The caller holds the locks of the hosts. If the cluster has split, `partition` has the side that the user has chosen.
 */
export async function stopSurvivors(
  session: Session,
  before: ObservedState,
  partition?: readonly NodeName[],
): Promise<Map<NodeName, string>> {
  const { cluster } = session
  const doubts = new Map<NodeName, string>()
  const survivors = partition ?? survivorsOf(cluster, before)
  await endHoldsForRepair(session, before)
  const starts = cluster.nodes.flatMap((node) => {
    const hostState = reached(before, node.name)
    if (hostState === undefined || !survivors.includes(node.name) || hostState.unit.active === 'active') return []
    // A member that is `apart` belongs to a separate cluster, and running it could end the others. Start it only if the
    // user chose it.
    if (hostState.apart !== undefined && partition === undefined) return []
    // The peers of a removed member would make it exit at once, and they have all the data that it had.
    if (isListedAsRemoved(hostState, survivors, before)) return []
    if (hasCompleteData(clusterOn(cluster, node), hostState))
      return [startOnce(cluster, node, hostState, () => doubts.set(node.name, 'it cannot start'))]
    doubts.set(node.name, 'its log is missing')
    return []
  })
  // A member that cannot start is no error: it is among the doubts.
  throwAll((await changeHosts(session, starts, 1)).filter(({ host = '' }) => !doubts.has(host)))
  // The members that were started may have found a leader, and the network may have healed during the questions.
  const observed = (await stillLeaderless(session, before)) ?? (await observeHosts(session))
  refuse(session, [
    ...unreachableHosts(cluster, observed),
    ...(partition === undefined ? checkNoLeader(cluster, observed) : []),
  ])
  for (const name of survivors)
    if (reached(observed, name)?.etcd?.status?.errors.some((error) => error.includes('CORRUPT')) === true)
      doubts.set(name, 'it reports the alarm CORRUPT')
  // A graceful stop without a leader takes seconds. What a killed member has not stored yet is in its log.
  const kills = survivors
    .filter((name) => waitsForPeers(reached(observed, name)))
    .map((name) => stopAtOnce(cluster, name))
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
 * Returns the observed state with a new status of each surviving member, if all are without a leader. A full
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
      return { name: node.name, isStarting: stdout === 'starting\n', status: parseEndpointStatus(stdout) }
    }),
  )
  // A member that has become ready since `before` has had a leader.
  const areLeaderless = answers.every(
    ({ name, isStarting, status }) =>
      isStarting ||
      (status !== undefined && status.leader === undefined && reached(before, name)?.unit.active === 'active'),
  )
  if (!areLeaderless) return undefined
  return answers.reduce(
    (state, { name, status }) =>
      withHost(state, name, ({ etcd, unit }) =>
        status === undefined
          ? { etcd: undefined, unit: { ...unit, active: 'activating', sub: 'start' } }
          : { etcd: etcd && { ...etcd, status } },
      ),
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

function startOnce(cluster: Cluster, node: Node, { files }: ReachedHost, onCannotRun: () => void): EtcdChange {
  const what = 'let the member look for a leader'
  // The member starts with the settings on its host, which may be older than the inventory.
  const settings = envValues(files.get(layoutOf(cluster).env)?.text ?? '')
  const port = Number(/:(\d+)$/.exec(settings['ETCD_LISTEN_PEER_URLS'] ?? '')?.[1] ?? node.peer.port)
  const hexPort = port.toString(16).toUpperCase().padStart(4, '0')
  // A leader sends several heartbeats within the election timeout.
  const listenS = 1 + Math.ceil((Number(settings['ETCD_ELECTION_TIMEOUT']) || 1000) / 1000)
  const patienceS = Math.ceil(node.timeouts.startMs / 1000)
  return hostChange(node.name, {
    what,
    why: 'the old cluster may still serve beyond a broken network',
    script: {
      text: lookForLeader,
      args: [hexPort, String(listenS), String(patienceS), ...memberAccess(cluster, node)],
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

const exitCannotRun = 7
const askStatus = shellFile(import.meta.url, './ask-status.sh')
const countKeysScript = shellFile(import.meta.url, './count-keys.sh')
const stopLeaderless = shellFile(import.meta.url, './stop-leaderless.sh')
const lookForLeader = shellFile(import.meta.url, './look-for-leader.sh')
