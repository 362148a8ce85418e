import { plainWord } from '#base/plain-word.ts'
import type { Node, NodeName } from '#inventory/model.ts'
import { isLoopback } from '#inventory/network/urls.ts'
import { connectionId, socketsIn, type Place } from '../sockets.ts'
import { addressIn } from './address.ts'
import { parseNotes, type ClientNotes } from './notes.ts'
import { rejectionIn, type Rejection } from './rejections.ts'

/** All that the members know of their clients at one moment. */
export interface ClientReading {
  atMs: number
  /** Without etcd itself and our own programs. */
  connections: ClientConnection[]
  rejections: LoggedRejection[]
  /** The clients of the inventory, by the addresses of their machines. */
  delivered?: ReadonlyMap<string, readonly string[]>
  /** Has an entry for each host that has answered. */
  notes: ReadonlyMap<NodeName, ClientNotes>
  /** The members whose connections or rejections are unknown. */
  unread: { connections: NodeName[]; rejections: NodeName[] }
}

export interface ClientConnection {
  /** Stays the same as long as the connection is open. */
  id: string
  /** A client on a member's host has the address of that member, also if it uses loopback. */
  address: string
  /** The name of its process, which is known on the hosts of members. */
  program?: string
  /** It comes from a member's host, which does not list it: it is of a container behind NAT, or was open only briefly. */
  isUnlisted?: true
  member: NodeName
  /** The address and port that the client has connected to. */
  endpoint: Place
}

export interface LoggedRejection extends Rejection {
  member: NodeName
  /** By the controller's clock. */
  atMs: number
  /** The member on whose host the connection began. */
  fromHost?: NodeName
}

/** The output of read-clients.sh, which is empty if it has failed. */
export interface ClientAnswer {
  node: Node
  text: string
  atMs: number
  hasLog: boolean
}

export function parseClients(answers: readonly ClientAnswer[]): ClientReading {
  const hosts = answers.map(parseAnswer)
  const answered = hosts.filter(({ clockMs }) => !Number.isNaN(clockMs))
  const names = (which: (host: Host) => boolean): NodeName[] => hosts.filter(which).map(({ node }) => node.name)
  return {
    atMs: Math.max(...answers.map(({ atMs }) => atMs)),
    connections: hosts.flatMap((host) => connectionsAt(host, hosts)),
    rejections: answered.flatMap((host) => rejectionsAt(host, hosts)),
    notes: new Map(answered.map(({ node, notes }) => [node.name, notes])),
    unread: {
      connections: names(({ hasSockets }) => !hasSockets),
      rejections: names((host) => !host.hasLog || !answered.includes(host)),
    },
  }
}

export function clientPorts({ client, formerly }: Node): number[] {
  return [client.port, formerly?.client.port ?? client.port]
}

type Host = ReturnType<typeof parseAnswer>

function parseAnswer({ text, ...answer }: ClientAnswer) {
  const lines = text.split('\n')
  const after = (word: string): string[] =>
    lines.flatMap((line) => (line.startsWith(`${word} `) ? line.slice(word.length + 1) : []))
  const sockets = socketsIn(after('ss'))
  const { peer, client } = answer.node
  const addresses = [peer.address, client.address, ...sockets.map(({ local }) => local.address)]
  return {
    ...answer,
    clockMs: 1000 * Number(after('clock')[0]),
    log: after('log'),
    interfaceAddresses: new Set(after('own')),
    notes: parseNotes(after('notes').join('')),
    hasSockets: lines.includes('sockets'),
    sockets,
    programs: new Map(sockets.map(({ id, program }) => [id, program])),
    addresses: new Set(addresses),
    address: addresses.find((each) => addressIn(`${each}:0`) !== undefined && !isLoopback(each)) ?? '127.0.0.1',
  }
}

/** A TCP health check sends nothing. */
function connectionsAt(host: Host, hosts: readonly Host[]): ClientConnection[] {
  const ports = clientPorts(host.node)
  return host.sockets.flatMap(({ local, remote, details }): ClientConnection | [] => {
    if (!ports.includes(local.port) || !details.includes('bytes_received:')) return []
    const connection = { id: connectionId(remote, local), member: host.node.name, endpoint: local }
    const origin = originOf(remote.address, host, hosts)
    if (origin === undefined) return { ...connection, address: remote.address }
    if (origin !== host && origin.hasSockets && !origin.programs.has(connection.id))
      return { ...connection, address: origin.address, isUnlisted: true }
    const program = origin.programs.get(connection.id)
    if (program === undefined || ownPrograms.test(program)) return []
    return { ...connection, address: origin.address, program: plainWord(program) }
  })
}

/** etcd's gateway connects to its own member, and etcd-deploy connects through sshd or its stand-in `cat`. */
const ownPrograms = /^(?:etcd|etcdctl|sshd.*|dropbear|bash|cat)$/

function rejectionsAt(host: Host, hosts: readonly Host[]): LoggedRejection[] {
  return host.log.flatMap((line): LoggedRejection | [] => {
    const rejection = rejectionIn(line)
    const ageMs = host.clockMs - timeIn(line)
    // After the clock was set back, old lines seem to be from the future.
    if (rejection === undefined || Number.isNaN(ageMs) || ageMs < -2000) return []
    const origin = host.interfaceAddresses.has(rejection.address) ? host : originOf(rejection.address, host, hosts)
    const from = origin && { address: origin.address, fromHost: origin.node.name }
    return { ...rejection, ...from, member: host.node.name, atMs: host.atMs - ageMs }
  })
}

/** A line of the journal begins with its time in seconds. A line of a file has etcd's own time. */
function timeIn(line: string): number {
  const seconds = /^(\d+\.\d+) /.exec(line)?.[1]
  return seconds === undefined ? Date.parse(/\d{4}-[\d-]+T[\w:.+-]+/.exec(line)?.[0] ?? '') : 1000 * Number(seconds)
}

function originOf(address: string, at: Host, hosts: readonly Host[]): Host | undefined {
  return isLoopback(address) ? at : hosts.find(({ addresses }) => addresses.has(address))
}
