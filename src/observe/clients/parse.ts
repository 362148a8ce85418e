import { plainWord } from '#base/plain-word.ts'
import type { Node, NodeName } from '#inventory/model.ts'
import { isLoopback } from '#inventory/network/urls.ts'
import { connectionId, parseTcpSockets, type SocketAddress } from '../sockets.ts'
import { addressIn } from './address.ts'
import { parseNotes, type ClientNotes } from './notes.ts'
import { rejectionIn, type HandshakeRejection } from './rejections.ts'

/** All that the members know of their clients at one moment: open connections, and rejected TLS handshakes. */
export interface ClientReading {
  atMs: number
  /** The open connections, without those of etcd itself and of etcd-deploy. */
  connections: ClientConnection[]
  rejections: LoggedRejection[]
  /** The names of the clients whose certificates etcd-deploy installs, by the addresses of their machines. */
  delivered?: ReadonlyMap<string, readonly string[]>
  /** What earlier commands have noted about clients on each host. Has an entry for each host that has answered. */
  notes: ReadonlyMap<NodeName, ClientNotes>
  /** The members whose connections or rejections are unknown. */
  unread: { connections: NodeName[]; rejections: NodeName[] }
  /** The hosts that have answered, but failed to read their member's log. */
  unreadLogs?: NodeName[]
}

export interface ClientConnection {
  /** Stays the same as long as the connection is open. */
  id: string
  /** A client on a member's host has the address of that member, also if it uses loopback. */
  address: string
  /** The name of its process, which is known on the hosts of members. */
  program?: string
  /**
   * The connection comes from a member's host, but that host does not list it. So it belongs to a container behind NAT,
   * or was open only briefly.
   */
  isUnlisted?: true
  member: NodeName
  /** The address and port that the client has connected to. */
  endpoint: SocketAddress
}

export interface LoggedRejection extends HandshakeRejection {
  member: NodeName
  /** By the controller's clock. */
  atMs: number
  /** Set if the caller runs on the host of a member: the name of that member. */
  fromHost?: NodeName
}

/**
 * The output of read-clients.sh on one host, which is empty if it has failed. Each line begins with its kind: `clock`,
 * `log`, `own` (an address of the host), `notes` or `ss`. The line `sockets` means that `ss` has worked.
 */
export interface ClientAnswer {
  node: Node
  text: string
  atMs: number
  /** False if the member's log level hides rejected handshakes. */
  hasLog: boolean
}

/** Combines the answers of all hosts. A host that has printed no clock has not answered. */
export function parseClients(answers: readonly ClientAnswer[]): ClientReading {
  const hosts = answers.map(parseAnswer)
  const answered = hosts.filter(({ clockMs }) => !Number.isNaN(clockMs))
  const names = (which: (host: Host) => boolean): NodeName[] => hosts.filter(which).map(({ node }) => node.name)
  return {
    atMs: Math.max(...answers.map(({ atMs }) => atMs)),
    connections: hosts.flatMap((host) => connectionsAt(host, hosts)),
    rejections: answered.flatMap((host) => rejectionsAt(host, hosts)),
    notes: new Map(answered.map(({ node, notes }) => [node.name, notes])),
    ...(hosts.some(({ isLogUnread }) => isLogUnread) && { unreadLogs: names(({ isLogUnread }) => isLogUnread) }),
    unread: {
      connections: names(({ hasSockets }) => !hasSockets),
      rejections: names((host) => !host.hasLog || host.isLogUnread || !answered.includes(host)),
    },
  }
}

/** The member's client port, and its previous one while the port is being changed. */
export function clientPorts({ client, formerly }: Node): number[] {
  return [client.port, formerly?.client.port ?? client.port]
}

type Host = ReturnType<typeof parseAnswer>

function parseAnswer({ text, ...answer }: ClientAnswer) {
  const lines = text.split('\n')
  const linesOf = (word: string): string[] =>
    lines.flatMap((line) => (line.startsWith(`${word} `) ? line.slice(word.length + 1) : []))
  const sockets = parseTcpSockets(linesOf('ss'))
  const { peer, client } = answer.node
  const addresses = [peer.address, client.address, ...sockets.map(({ local }) => local.address)]
  return {
    ...answer,
    clockMs: 1000 * Number(linesOf('clock')[0]),
    log: linesOf('log'),
    interfaceAddresses: new Set(linesOf('own')),
    notes: parseNotes(linesOf('notes').join('')),
    isLogUnread: lines.includes('log-unread'),
    hasSockets: lines.includes('sockets'),
    sockets,
    programs: new Map(sockets.map(({ id, program }) => [id, program])),
    addresses: new Set(addresses),
    // The one IP address that stands for all clients on this host: the first that is no DNS name and no loopback.
    address: addresses.find((each) => addressIn(`${each}:0`) !== undefined && !isLoopback(each)) ?? '127.0.0.1',
  }
}

/** The clients' connections to this host's member. Skips those that have sent no bytes, such as TCP health checks. */
function connectionsAt(host: Host, hosts: readonly Host[]): ClientConnection[] {
  const ports = clientPorts(host.node)
  return host.sockets.flatMap(({ local, remote, details }): ClientConnection | [] => {
    if (!ports.includes(local.port) || !details.includes('bytes_received:')) return []
    const connection = { id: connectionId(remote, local), member: host.node.name, endpoint: local }
    // If the connection comes from a member's host, that host lists its other end, with the name of the program.
    const origin = originOf(remote.address, host, hosts)
    if (origin === undefined) return { ...connection, address: remote.address }
    if (origin !== host && origin.hasSockets && !origin.programs.has(connection.id))
      return { ...connection, address: origin.address, isUnlisted: true }
    const program = origin.programs.get(connection.id)
    if (program === undefined || internalPrograms.test(program)) return []
    return { ...connection, address: origin.address, program: plainWord(program) }
  })
}

/**
 * Programs that are no clients: etcd's gateway connects to its own member, and etcd-deploy connects with etcdctl,
 * through the SSH server, or with `bash` and `cat` where that server forwards no ports.
 */
const internalPrograms = /^(?:etcd|etcdctl|sshd.*|dropbear|bash|cat)$/

function rejectionsAt(host: Host, hosts: readonly Host[]): LoggedRejection[] {
  return host.log.flatMap((line): LoggedRejection | [] => {
    const rejection = rejectionIn(line)
    const ageMs = host.clockMs - timeIn(line)
    // After the clock was set back, old lines seem to be from the future. Skip those that are more than 2 s ahead.
    if (rejection === undefined || Number.isNaN(ageMs) || ageMs < -2000) return []
    const origin = host.interfaceAddresses.has(rejection.address) ? host : originOf(rejection.address, host, hosts)
    // As for connections, a caller on a member's host gets the one address that stands for that host.
    const from = origin && { address: origin.address, fromHost: origin.node.name }
    return { ...rejection, ...from, member: host.node.name, atMs: host.atMs - ageMs }
  })
}

/**
 * Returns the time of a log line. In systemd's journal it begins with Unix seconds; in a log file it has an ISO time.
 */
export function timeIn(line: string): number {
  const seconds = /^(\d+\.\d+) /.exec(line)?.[1]
  return seconds === undefined ? Date.parse(/\d{4}-[\d-]+T[\w:.+-]+/.exec(line)?.[0] ?? '') : 1000 * Number(seconds)
}

/** The member's host from which a connection comes. Undefined for any other machine. */
function originOf(address: string, receiver: Host, hosts: readonly Host[]): Host | undefined {
  return isLoopback(address) ? receiver : hosts.find(({ addresses }) => addresses.has(address))
}
