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

/** Facts that only a connection to the member's ports can show: the certificates that it presents, and its metrics. */
export interface ObservedWire {
  server: ObservedHandshake
  peer: ObservedHandshake
  metrics: ObservedMetrics
}

/** A certificate as it was presented in a handshake. */
export type ObservedHandshake = { kind: 'served'; certificate: Certificate } | NotSeen
export type ObservedMetrics = { kind: 'read'; metrics: MemberMetrics } | NotSeen

/** The fact could not be observed, for the reason `why`. */
export interface NotSeen {
  kind: 'not-seen'
  why: string
}

/**
 * The certificates with which to connect. The admin's client certificate normally serves for both ports: etcd checks a
 * peer's address only if its certificate names one. But a peer port may admit only members, and with TLS 1.2 it would
 * then abort the handshake. For that case, `peers` has each member's own peer certificate.
 */
export type WireCredentials = Credentials & { peers?: ReadonlyMap<NodeName, Credentials | undefined> }

/**
 * Connects to the ports of all members. With `without: 'metrics'`, a port with TLS is asked only for its certificate.
 */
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
  context: Pick<DialContext, 'credentials' | 'signal' | 'without'>,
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
  const dialContext = { connection, tls: cluster.tls.mode, ...context }
  const asPeer = {
    ...dialContext,
    credentials: dialContext.credentials?.peers?.get(node.name) ?? dialContext.credentials,
  }
  const [atClientPort, atPeerPort] = await Promise.all([
    withSocket(dialContext, clientPort, readClientPort),
    withSocket(asPeer, peerPort, readPeerPort),
  ])
  const serverAndMetrics =
    'why' in atClientPort ? { server: notSeen(atClientPort.why), metrics: notSeen(atClientPort.why) } : atClientPort
  return { ...serverAndMetrics, peer: 'why' in atPeerPort ? notSeen(atPeerPort.why) : atPeerPort.peer }
}

/**
 * The time limit for each port. It is short, as a member that waits for quorum accepts connections but never answers.
 */
const deadlineMs = 3000
const timeoutText = `no answer within ${deadlineMs / 1000} s`

interface Port {
  /** The address for a connection through the host's sshd. */
  onHost: string
  /** The address for a direct connection from the controller. */
  outside: string
  port: number
}

interface DialContext {
  connection: Connection
  tls: Cluster['tls']['mode']
  credentials: WireCredentials | undefined
  signal: AbortSignal
  without?: 'metrics' | undefined
}

type Work<T> = (socket: Duplex, dialContext: DialContext & { signal: AbortSignal }) => Promise<T>

async function withSocket<T>(dialContext: DialContext, port: Port, work: Work<T>): Promise<T | { why: string }> {
  const deadline = AbortSignal.timeout(deadlineMs)
  const signal = AbortSignal.any([dialContext.signal, deadline])
  let socket: Duplex | undefined
  try {
    socket = await dial(dialContext.connection, port, signal)
    socket.on('error', () => {})
    return await work(socket, { ...dialContext, signal })
  } catch (error) {
    dialContext.signal.throwIfAborted()
    return { why: deadline.aborted ? timeoutText : messageOf(error) }
  } finally {
    socket?.destroy()
  }
}

const readClientPort: Work<{ server: ObservedHandshake; metrics: ObservedMetrics }> = async (socket, dialContext) => {
  if (dialContext.tls === 'off')
    return { server: notSeen('TLS is off'), metrics: await readMetrics(socket, dialContext.signal) }
  const { secure, certificate } = await shakeHands(socket, dialContext.credentials, dialContext.signal)
  const server: ObservedHandshake = { kind: 'served', certificate }
  if (dialContext.without === 'metrics') return { server, metrics: notSeen('not needed') }
  if (dialContext.tls === 'mutual' && dialContext.credentials === undefined)
    return { server, metrics: notSeen('no client certificate could be read from pki/') }
  return { server, metrics: await readMetrics(secure, dialContext.signal) }
}

const readPeerPort: Work<{ peer: ObservedHandshake }> = async (socket, dialContext) => {
  if (dialContext.tls === 'off') return { peer: notSeen('TLS is off') }
  const { certificate } = await shakeHands(socket, dialContext.credentials, dialContext.signal)
  return { peer: { kind: 'served', certificate } }
}

/** Never throws, so that the caller keeps the certificate that it has seen even if the member rejects this request. */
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
  let sshError = connection.kind === 'connected' ? '' : messageOf(connection.error)
  if (connection.kind === 'connected') {
    try {
      return await connection.host.dial(onHost, port, signal)
    } catch (error) {
      sshError = messageOf(error)
    }
  }
  try {
    return await connectDirectly(outside, port, signal)
  } catch (error) {
    throw new Error(`${sshError}; directly: ${messageOf(error)}`, { cause: error })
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
  if (name === 'AbortError' || name === 'TimeoutError') return timeoutText
  return code ?? message
}
