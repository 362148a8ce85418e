import type { Cluster } from '#inventory/model.ts'
import { clientUrls } from '#inventory/network/urls.ts'
import { expandZones } from '#inventory/zones.ts'
import { askCluster, type ClusterAnswers } from '#observe/ask-cluster.ts'
import { observeHosts } from '#observe/hosts.ts'
import type { ObservedState } from '#observe/state.ts'
import { isRestore } from '#preflight/typed-operation.ts'
import { liveRun } from '#session/live-run.ts'
import type { LocalCluster } from '#session/load-cluster.ts'
import { findRecords, type BeforeRun, type Operation } from '#session/operation/run.ts'
import type { Session } from '#session/session.ts'
import { confirmRestoration, type RestoreArguments } from './confirm-host-record.ts'
import { isAmong, namesOf } from './members.ts'
import { namedDeadHosts, type RestoreOptions } from './options.ts'
import { restorationOf } from './recorded.ts'

/** The state of all hosts of the inventory, and the records of unfinished operations. */
export interface Observation extends BeforeRun {
  /** What each host has got at the client ports of the unreachable ones, whose members may still be running. */
  asked: readonly ClusterAnswers[]
}

/**
 * Reads the hosts and the record of an interrupted run. Hosts that are still logging in are read once `logins` has
 * resolved. A host that has not logged in by then is missing in the result, like one that does not answer.
 */
export async function observeForRestore(
  session: Session,
  name: Operation['name'],
  typed: RestoreArguments,
  logins: Promise<void> | undefined,
): Promise<Observation> {
  // An interruption may reject `logins` before it is awaited.
  logins?.catch(() => {})
  await session.sharing?.beforeApplying('all')
  const earlyConnections = new Map(session.connections)
  // Each way to ask a dead host ends in a time-out: SSH, its client port, and a read without quorum. So try all at once.
  const [early, asked] = await Promise.all([
    observeHosts({ ...session, connections: earlyConnections }),
    probeClientPorts(session, typed.gone),
    logins,
  ])
  const observed = await withLateHosts(session, early, earlyConnections)
  // Root on a host could have forged a record that only the hosts have.
  const confirmClaim: Operation['confirmClaim'] = (record) => confirmRestoration(session, record, observed, typed)
  const records = await findRecords(session, { name, confirmClaim }, observed)
  // A restore may end an operation that was interrupted, but not one that is running right now.
  const otherRun = await liveRun(session)
  if (otherRun !== undefined) throw otherRun
  return { observed, asked, ...records }
}

/**
 * The nodes in `--gone` that are recorded members, whose login need not be awaited. A new host may have the name of a
 * dead member, and must get the full time. Also replaces each zone in `options.gone` by its members, for the rest of
 * the command.
 */
export async function readDeadMembers(
  { cluster, state }: LocalCluster,
  options: Pick<RestoreOptions, 'gone'>,
): Promise<string[]> {
  if (namedDeadHosts(options).length === 0) return []
  const members = (await state.openPki())?.records.formed?.members ?? []
  const record = await state.record.read()
  // The dead hosts may have left the inventory: by the user's edit, or in an interrupted run.
  const recorded = [...members, ...(record !== undefined && isRestore(record) ? restorationOf(record).gone : [])]
  const oldHosts = [
    ...cluster.nodes.filter((node) => recorded.length === 0 || isAmong(recorded, node)),
    ...recorded.filter((member) => !isAmong(cluster.nodes, member)),
  ]
  const goneHosts = expandZones(oldHosts, namedDeadHosts(options))
  options.gone = goneHosts.join(',')
  return namesOf(cluster.nodes.filter((node) => goneHosts.includes(node.name) && isAmong(members, node)))
}

/** Lets each connected host try the client ports of the hosts that are in `--gone`, or not connected yet. */
async function probeClientPorts(
  { cluster, connections, signal }: Session,
  goneHosts: readonly string[],
): Promise<ClusterAnswers[]> {
  const dead = cluster.nodes.filter(({ name }) => goneHosts.includes(name) || !connections.has(name))
  const others = dead.flatMap((node) => clientUrls(cluster, node))
  const answers = cluster.nodes.flatMap((node) => {
    const connection = connections.get(node.name)
    if (others.length === 0 || connection?.kind !== 'connected') return []
    return [askCluster(cluster, { node, host: connection.host, others }, signal)]
  })
  // `checkDeadHosts` asks again if an answer is missing.
  return (await Promise.allSettled(answers)).flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []))
}

/** Adds the state of the hosts whose login has ended only after the `early` reading had begun. */
async function withLateHosts(
  session: Session,
  early: ObservedState,
  earlyConnections: Session['connections'],
): Promise<ObservedState> {
  const connections = new Map(
    [...session.connections].filter(([name, connection]) => connection !== earlyConnections.get(name)),
  )
  const late = connections.size === 0 ? [] : (await observeHosts({ ...session, connections })).hosts
  return inOrderOf(session.cluster, new Map([...early.hosts, ...late]))
}

function inOrderOf({ nodes }: Cluster, hosts: ObservedState['hosts']): ObservedState {
  const order = nodes.map(({ name }) => name)
  return { hosts: new Map([...hosts].toSorted(([a], [b]) => order.indexOf(a) - order.indexOf(b))) }
}
