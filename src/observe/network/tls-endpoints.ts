import { once } from 'node:events'
import { connect as connectTcp } from 'node:net'
import type { Duplex } from 'node:stream'

import { DeployError } from '#base/errors.ts'
import type { MemberMetrics } from '#etcd/metrics.ts'
import type { Connection } from '#host/host.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { localClientAddress } from '#inventory/network/urls.ts'
import type { Certificate } from '#pki/certificate.ts'
import { fetchMetrics } from '../fetch-metrics.ts'
import type { ObserveContext } from '../hosts.ts'
import { shakeHands, type Credentials } from './tls-handshake.ts'

/** Facts that only a connection to the member's ports can show. */
export interface ObservedWire {
  server: ObservedHandshake
  peer: ObservedHandshake
  metrics: ObservedMetrics
}

/** A certificate as it was presented in a handshake. */
export type ObservedHandshake = { kind: 'served'; certificate: Certificate } | NotSeen
export type ObservedMetrics = { kind: 'read'; metrics: MemberMetrics } | NotSeen

export interface NotSeen {
  kind: 'not-seen'
  why: string
}

/**
 * The admin's client certificate. Most peer ports accept it too, because it contains no address that could be wrong.
 * One that admits only members gets the member's own peer certificate: with TLS 1.2, it would end the handshake
 * otherwise.
 */
export type WireCredentials = Credentials & { peers?: ReadonlyMap<NodeName, Credentials | undefined> }

/** Connects to the ports of all members. `without`: what the caller does not need. */
export async function observeWires(
  { cluster, connections, signal }: Pick<ObserveContext, 'cluster' | 'connections' | 'signal'>,
  credentials: WireCredentials | undefined,
  without?: 'metrics',
): Promise<Map<NodeName, ObservedWire>> {
  const observed = await Promise.all(
    cluster.nodes.map(async (node): Promise<[NodeName, ObservedWire][]> => {
      const connection = connections.get(node.name)
      return connection === undefined
        ? []
        : [[node.name, await observeWire(cluster, node, connection, { credentials, signal, without })]]
    }),
  )
  return new Map(observed.flat())
}

/** Connects to the client and peer ports through the host's sshd, or directly if sshd allows no forwarding. */
export async function observeWire(
  cluster: Cluster,
  node: Node,
  connection: Connection,
  context: Pick<Line, 'credentials' | 'signal' | 'without'>,
): Promise<ObservedWire> {
  const clientPort: Port = {
    onHost: localClientAddress(node),
    outside: node.client.address,
    port: node.client.port,
  }
  const peerPort: Port = {
    onHost: reachable(node.peer.listen),
    outside: node.peer.address,
    port: node.peer.port,
  }
  const line = { connection, tls: cluster.tls.mode, ...context }
  const asPeer = { ...line, credentials: line.credentials?.peers?.get(node.name) ?? line.credentials }
  const [served, peer] = await Promise.all([onLine(line, clientPort, readMember), onLine(asPeer, peerPort, readPeer)])
  const answer = 'why' in served ? { server: notSeen(served.why), metrics: notSeen(served.why) } : served
  return { ...answer, peer: 'why' in peer ? notSeen(peer.why) : peer.peer }
}

/** This limit covers both ports of a member. A member that waits for quorum accepts connections but never answers. */
const deadlineMs = 3000
const lateText = `no answer within ${deadlineMs / 1000} s`

interface Port {
  onHost: string
  outside: string
  port: number
}

interface Line {
  connection: Connection
  tls: Cluster['tls']['mode']
  credentials: WireCredentials | undefined
  signal: AbortSignal
  without?: 'metrics' | undefined
}

type Work<T> = (socket: Duplex, line: Line & { signal: AbortSignal }) => Promise<T>

async function onLine<T>(line: Line, port: Port, work: Work<T>): Promise<T | { why: string }> {
  const late = AbortSignal.timeout(deadlineMs)
  const signal = AbortSignal.any([line.signal, late])
  let socket: Duplex | undefined
  try {
    socket = await dial(line.connection, port, signal)
    socket.on('error', () => {})
    return await work(socket, { ...line, signal })
  } catch (error) {
    line.signal.throwIfAborted()
    return { why: late.aborted ? lateText : messageOf(error) }
  } finally {
    socket?.destroy()
  }
}

const readMember: Work<{ server: ObservedHandshake; metrics: ObservedMetrics }> = async (socket, line) => {
  if (line.tls === 'off') return { server: notSeen('TLS is off'), metrics: await readMetrics(socket, line.signal) }
  const { secure, certificate } = await shakeHands(socket, line.credentials, line.signal)
  const server: ObservedHandshake = { kind: 'served', certificate }
  if (line.without === 'metrics') return { server, metrics: notSeen('not needed') }
  if (line.tls === 'mutual' && line.credentials === undefined)
    return { server, metrics: notSeen('no client certificate could be read from pki/') }
  return { server, metrics: await readMetrics(secure, line.signal) }
}

const readPeer: Work<{ peer: ObservedHandshake }> = async (socket, line) => {
  if (line.tls === 'off') return { peer: notSeen('TLS is off') }
  const { certificate } = await shakeHands(socket, line.credentials, line.signal)
  return { peer: { kind: 'served', certificate } }
}

/** Keeps the served certificate even if the member then rejects the request. */
async function readMetrics(socket: Duplex, signal: AbortSignal): Promise<ObservedMetrics> {
  try {
    const metrics = await fetchMetrics(socket, signal)
    return metrics === undefined ? notSeen('its /metrics page is not etcd’s') : { kind: 'read', metrics }
  } catch (error) {
    return notSeen(messageOf(error))
  }
}

/** If sshd allows no forwarding, or the SSH login fails, the controller may still reach the member directly. */
async function dial(connection: Connection, { onHost, outside, port }: Port, signal: AbortSignal): Promise<Duplex> {
  let before = connection.kind === 'connected' ? '' : messageOf(connection.error)
  if (connection.kind === 'connected') {
    try {
      return await connection.host.dial(onHost, port, signal)
    } catch (error) {
      before = messageOf(error)
    }
  }
  try {
    return await connectDirectly(outside, port, signal)
  } catch (error) {
    throw new Error(`${before}; directly: ${messageOf(error)}`, { cause: error })
  }
}

async function connectDirectly(host: string, port: number, signal: AbortSignal): Promise<Duplex> {
  // Despite an aborted signal, Node.js connects. That socket would stay open and keep the process alive.
  signal.throwIfAborted()
  const socket = connectTcp({ host, port, signal })
  await once(socket, 'connect')
  return socket
}

/** A member that listens on all addresses is reached on the loopback address of its host. */
function reachable(listen: string): string {
  if (listen === '0.0.0.0') return '127.0.0.1'
  return listen === '::' ? '::1' : listen
}

function notSeen(why: string): NotSeen {
  return { kind: 'not-seen', why }
}

function messageOf(error: unknown): string {
  if (error instanceof DeployError) return error.message
  const { name, code, message } = error as NodeJS.ErrnoException
  if (name === 'AbortError' || name === 'TimeoutError') return lateText
  return code ?? message
}
