import type { Host } from '#host/host.ts'
import type { Node } from '#inventory/model.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import { shakeHands } from '#observe/network/tls-handshake.ts'
import type { StoredLeaf } from '#pki/store.ts'
import { askVersion } from './ask-version.ts'

/** A port of a member as its host reaches it, and a certificate that the port must accept. */
interface Port {
  address: string
  port: number
  valid: StoredLeaf | undefined
}

interface RefusalProof {
  refused: string[]
  /** Members that still accept the certificate. */
  admitted: string[]
  notSeen: { host: string; why: string }[]
}

/** Connects to a port of every member with a certificate that the member must reject. */
export async function proveRefused(
  { cluster, connections, signal }: Omit<ObserveContext, 'emit'>,
  rejected: StoredLeaf,
  portOf: (node: Node) => Port,
): Promise<RefusalProof> {
  const tried = await Promise.all(
    cluster.nodes.map(async (node) => {
      const connection = connections.get(node.name)
      if (connection?.kind !== 'connected') return undefined
      const deadline = AbortSignal.any([signal, AbortSignal.timeout(5000)])
      const { valid, ...port } = portOf(node)
      const answers = (leaf: StoredLeaf): Promise<boolean> => isAnswered(port, connection.host, leaf, deadline)
      try {
        // Try a valid certificate first. If the member rejects that too, rejecting the other one proves nothing.
        if (valid === undefined || !(await answers(valid)))
          return { host: node.name, why: 'it does not accept a valid certificate either' }
        return { host: node.name, refuses: !(await answers(rejected)) }
      } catch (error) {
        signal.throwIfAborted()
        return { host: node.name, why: deadline.aborted ? 'no answer within 5 s' : (error as Error).message }
      }
    }),
  )
  const observed = tried.filter((each) => each !== undefined)
  return {
    refused: observed.flatMap(({ host, refuses }) => (refuses === true ? host : [])),
    admitted: observed.flatMap(({ host, refuses }) => (refuses === false ? host : [])),
    notSeen: observed.flatMap(({ host, why }) => (why === undefined ? [] : [{ host, why }])),
  }
}

/**
 * Waits for an answer from the member, because TLS 1.3 rejects a client certificate only after the handshake. Throws if
 * no connection is possible.
 */
async function isAnswered(
  { address, port }: Omit<Port, 'valid'>,
  host: Host,
  leaf: StoredLeaf,
  signal: AbortSignal,
): Promise<boolean> {
  const socket = await host.dial(address, port, signal)
  socket.on('error', () => {})
  try {
    const { secure } = await shakeHands(socket, leaf, signal)
    await askVersion(secure, signal)
    return true
  } catch {
    signal.throwIfAborted()
    return false
  } finally {
    socket.destroy()
  }
}
