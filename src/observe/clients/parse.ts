import { plainWord } from '#base/plain-word.ts'
import type { Node, NodeName } from '#inventory/model.ts'
import { isLoopback } from '#inventory/network/urls.ts'
import { addressIn } from './address.ts'
import { parseNotes, type ClientNotes } from './notes.ts'
import { rejectionIn, type Rejection } from './rejections.ts'

/** All that the members know of their clients at one moment. */
export interface ClientReading {
  atMs: number
  /** Without etcd itself and our own programs. */
  connections: ClientConnection[]
  rejections: LoggedRejection[]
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

interface Place {
  address: string
  port: number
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
    programs: new Map(sockets.map(({ local, remote, program }) => [idOf(local, remote), program])),
    addresses: new Set(addresses),
    address: addresses.find((each) => addressIn(`${each}:0`) !== undefined && !isLoopback(each)) ?? '127.0.0.1',
  }
}

/** `ss` prints the details of a connection on a second line. */
function socketsIn(lines: readonly string[]) {
  return lines.flatMap((line, index) => {
    const [, from = '', to = '', program] = /^\d+\s+\d+\s+(\S+)\s+(\S+)(?:\s+users:\(\("([^"]*))?/.exec(line) ?? []
    const [local, remote] = [placeIn(from), placeIn(to)]
    if (local === undefined || remote === undefined) return []
    return { local, remote, program, hasSpoken: /^\s+bytes_received:/.test(lines[index + 1] ?? '') }
  })
}

function placeIn(text: string): Place | undefined {
  const address = addressIn(text)
  return address === undefined ? undefined : { address, port: Number(text.split(':').at(-1)) || 0 }
}

function idOf(from: Place, to: Place): string {
  return `${from.address} ${from.port} ${to.address} ${to.port}`
}

/** A TCP health check sends nothing. */
function connectionsAt(host: Host, hosts: readonly Host[]): ClientConnection[] {
  const ports = clientPorts(host.node)
  return host.sockets.flatMap(({ local, remote, hasSpoken }): ClientConnection | [] => {
    if (!ports.includes(local.port) || !hasSpoken) return []
    const connection = { id: idOf(remote, local), member: host.node.name, endpoint: local }
    const origin = originOf(remote.address, host, hosts)
    if (origin === undefined) return { ...connection, address: remote.address }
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
