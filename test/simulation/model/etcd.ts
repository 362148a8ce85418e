import { hash } from 'node:crypto'

import { certificatesIn, isTrusted } from './certificates.ts'
import { textOf } from './files.ts'
import { isBlocked } from './links.ts'
import { machineAt, type Etcd, type Machine, type Member, type StoredList, type World } from './world.ts'

// etcd's rules for quorum, membership and versions. They follow etcd's source, and share no code with src/.

/** Returns the member that the machine's process runs, unless etcd has removed it. */
export function memberOn(world: World, machine: Machine): Member | undefined {
  return machine.process && world.etcd.members.find(({ id }) => hasDataOf(world, machine, id))
}

export function machineRunning(world: World, { id }: Pick<Member, 'id'>): Machine | undefined {
  return world.machines.find((machine) => machine.process !== undefined && hasDataOf(world, machine, id))
}

export function voters({ etcd }: World): Member[] {
  return etcd.members.filter(({ isLearner }) => !isLearner)
}

export function votersWithData(world: World): Member[] {
  return voters(world).filter(({ id }) => world.machines.some((machine) => hasDataOf(world, machine, id)))
}

/** Whether too few voters have their data for a quorum, so that only a new cluster helps. */
export function isMajorityLost(world: World): boolean {
  return votersWithData(world).length < quorumOf(voters(world).length)
}

function quorumOf(count: number): number {
  return Math.floor(count / 2) + 1
}

export function hasLeader(world: World, machine: Machine): boolean {
  const { leader } = world.etcd
  const other = leader === undefined ? undefined : machineRunning(world, { id: leader })
  return other !== undefined && areLinked(world, machine, other)
}

/** Whether a linearizable read through this machine's member succeeds. */
export function serves(world: World, machine: Machine): boolean {
  return memberOn(world, machine)?.isLearner === false && hasLeader(world, machine)
}

/** Whether the cluster has a leader, and each running member reaches it. */
export function areAllLed(world: World): boolean {
  return (
    world.etcd.leader !== undefined && world.machines.every((each) => !memberOn(world, each) || hasLeader(world, each))
  )
}

/** Whether `from` can open a connection to the peer URL under which etcd lists the member of `to`. */
export function canDial(world: World, from: Machine, to: Machine): boolean {
  const member = memberOn(world, to)
  return member !== undefined && peerAt(world, from, member.peerUrl) === to
}

/** Returns the machine whose etcd answers `from` at this peer URL. */
export function peerAt(world: World, from: Machine, url: string): Machine | undefined {
  const { protocol, hostname, port } = new URL(url)
  const redirect = from.redirects.find((rule) => rule.startsWith(`${hostname} ${port} `))?.split(' ')
  const [address = hostname, listenPort = port] = redirect?.slice(2) ?? []
  const to = machineAt(world, address)
  if (to !== undefined && isBlocked(from, to)) return
  const listens = to?.process?.environment['ETCD_LISTEN_PEER_URLS']?.split(',') ?? []
  if (!listens.some((each) => [address, '0.0.0.0'].some((at) => each === `${protocol}//${at}:${listenPort}`))) return
  return to && (protocol === 'http:' || shakesHands(from, to, hostname)) ? to : undefined
}

/** Elects a leader if that is needed and possible, and lets it decide the version of the cluster. */
export function elect(world: World): void {
  const { etcd } = world
  const all = voters(world)
  const candidates = all.filter((member) => {
    const machine = machineRunning(world, member)
    return machine !== undefined && linkedTo(world, machine, all).length >= quorumOf(all.length)
  })
  etcd.leader = (candidates.find(({ id }) => id === etcd.leader) ?? candidates[0])?.id
  if (etcd.leader !== undefined) decideVersion(world)
}

/**
 * Whether a voter reaches a majority in both directions. etcd can do with one direction, but only while the
 * connections of the other side last. `without`: the members that count as stopped.
 */
export function hasSoundQuorum(world: World, without: readonly Member[] = []): boolean {
  const all = voters(world)
  const running = all.flatMap((member) => (without.includes(member) ? [] : (machineRunning(world, member) ?? [])))
  const isSound = (one: Machine, other: Machine): boolean =>
    !isBlocked(one, other) && !isBlocked(other, one) && areLinked(world, one, other)
  return running.some((one) => running.filter((other) => isSound(one, other)).length >= quorumOf(all.length))
}

/** Each of these functions returns etcd's error, or undefined if it has made the change. */
export function addMember(world: World, through: Machine, peerUrl: string, isLearner: boolean): string | undefined {
  const { etcd } = world
  const all = voters(world)
  // Up to 3.5.29 and 3.6.10, all voters had to be connected.
  const needsAll = /^3\.(4\.|5\.[12]?\d$|6\.(\d|10)$)/.test(through.process?.release ?? '')
  if (linkedTo(world, through, all).length < (needsAll ? all.length : quorumOf(all.length))) return 'unhealthy cluster'
  if (etcd.members.some((member) => member.peerUrl === peerUrl)) return 'Peer URLs already exists'
  if (isLearner && etcd.members.some((member) => member.isLearner)) return 'too many learner members in cluster'
  const id = `a${hash('sha1', `${peerUrl} ${++etcd.added}`).slice(0, 15)}`
  etcd.members.push({ id, name: '', peerUrl, clientUrls: [], isLearner })
}

export function removeMember(world: World, through: Machine, member: Member): string | undefined {
  const all = voters(world)
  const connected = linkedTo(world, through, all)
  if (connected.includes(member) && connected.length - 1 < quorumOf(all.length - 1)) return 'unhealthy cluster'
  unlist(world.etcd, [member.id])
}

export function unlist(etcd: Etcd, ids: readonly string[]): void {
  etcd.removed = [...etcd.removed, ...etcd.members.map(({ id }) => id).filter((id) => ids.includes(id))]
  etcd.members = etcd.members.filter(({ id }) => !ids.includes(id))
}

export function storedList({ members, removed }: Pick<Etcd, 'members' | 'removed'>): StoredList {
  return { members: members.map(({ id, name, peerUrl, isLearner }) => ({ id, name, peerUrl, isLearner })), removed }
}

export function promoteMember(world: World, member: Member): string | undefined {
  const machine = machineRunning(world, member)
  if (machine === undefined || !hasLeader(world, machine))
    return 'can only promote a learner member which is in sync with leader'
  member.isLearner = false
}

export function enableDowngrade({ etcd }: World, through: Machine, target: string): string | undefined {
  if (minorOf(through.process?.release) < 6) return 'unknown command "downgrade"'
  if (minorOf(target) !== minorOf(etcd.version) - 1) return 'invalid downgrade target version'
  if (etcd.downgradeTo !== undefined) return 'cluster has a downgrade job in progress'
  etcd.downgradeTo = target
}

/** Whether a new member with this release may join: `allowedVersionRange` in etcd's cluster_util.go. */
export function mayJoin({ etcd }: World, release: string): boolean {
  const distance = minorOf(etcd.version) - minorOf(release)
  return etcd.downgradeTo === undefined ? distance <= 0 : distance === 1
}

export function minorOf(version = ''): number {
  return Number(version.split('.')[1])
}

/** Two attempts of a restore may give a member the same ID. */
function hasDataOf({ etcd }: World, { data, isDead }: Machine, id: string): boolean {
  return !isDead && data?.memberId === id && data.clusterId === etcd.id && data.madeByHand !== 'forced'
}

/** The leader changes the version only while it reaches every member. */
function decideVersion(world: World): void {
  const { etcd } = world
  const machines = etcd.members.map((member) => machineRunning(world, member))
  const minors = machines.map((machine) =>
    machine && hasLeader(world, machine) ? minorOf(machine.process?.release) : 0,
  )
  if (minors.includes(0)) return
  if (minorOf(etcd.version) > (minorOf(etcd.highestVersion) || 0)) etcd.highestVersion = etcd.version
  etcd.version = etcd.downgradeTo ?? `3.${Math.max(minorOf(etcd.version) || 0, Math.min(...minors))}`
  // A leader with 3.5 compares the target with the members' cluster version instead of their release.
  const leader = minors[etcd.members.findIndex(({ id }) => id === etcd.leader)]
  if (leader === 5 || minors.every((minor) => minor === minorOf(etcd.downgradeTo))) etcd.downgradeTo = undefined
}

/** The members that this one is connected to, including itself. */
function linkedTo(world: World, machine: Machine, members: readonly Member[]): Member[] {
  return members.filter((member) => {
    const other = machineRunning(world, member)
    return other !== undefined && areLinked(world, machine, other)
  })
}

/** One direction suffices: raft sends the other one through the same connection. */
function areLinked(world: World, one: Machine, other: Machine): boolean {
  if (memberOn(world, one) === undefined || memberOn(world, other) === undefined) return false
  return one === other || canDial(world, one, other) || canDial(world, other, one)
}

function shakesHands(from: Machine, to: Machine, address: string): boolean {
  const [clientPem, served] = [from, to].map((machine) =>
    textOf(machine, machine.process?.environment['ETCD_PEER_CERT_FILE']),
  )
  const [client, server] = [clientPem, served].map((pem = '') => certificatesIn(pem)[0])
  const allowed = to.process?.environment['ETCD_PEER_CERT_ALLOWED_CN']
  return (
    isTrusted(served ?? '', from.process?.peerCas ?? '') &&
    isTrusted(clientPem ?? '', to.process?.peerCas ?? '') &&
    server?.addresses.includes(address) === true &&
    client?.addresses.includes(from.addresses[0] ?? '') === true &&
    (allowed === undefined || allowed.split(',').includes(client.commonName))
  )
}
