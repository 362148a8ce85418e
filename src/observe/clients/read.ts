import { shellFile } from '#base/shell-file.ts'
import { runScript } from '#engine/run-script.ts'
import type { Script } from '#host/host.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import type { ObserveContext } from '../hosts.ts'
import { logFileOf } from '../member-log.ts'
import { deliveredClients } from './delivered.ts'
import { notesPath } from './notes.ts'
import { clientPorts, parseClients, type ClientReading } from './parse.ts'

/**
 * Reads the clients of all members, with one command per host. A host that fails is listed in `unread`. With
 * `if-needed`, a host lists its connections only if it has rejected a handshake or has noted a lost client.
 */
export async function readClients(context: Context, sockets: Sockets = 'always'): Promise<ClientReading> {
  const first = await readOnce(context, sockets)
  if (first.connections.length + first.rejections.length === 0) return first
  // The hosts are not read at the same instant, so a brief connection of our own etcdctl can appear as unlisted. Read
  // again: only the connection of a container is unlisted both times.
  const reading = first.connections.some(({ isUnlisted }) => isUnlisted) ? await readOnce(context, sockets) : first
  const lasting = new Set(first.connections.filter(({ isUnlisted }) => isUnlisted).map(({ id }) => id))
  const connections = reading.connections.filter(({ id, isUnlisted }) => isUnlisted !== true || lasting.has(id))
  return { ...reading, connections, delivered: await deliveredClients(context.cluster) }
}

type Context = Omit<ObserveContext, 'emit'>
type Sockets = 'always' | 'if-needed'

async function readOnce({ cluster, connections, signal }: Context, sockets: Sockets): Promise<ClientReading> {
  const answers = cluster.nodes.map(async (node) => {
    const connection = connections.get(node.name)
    const options = { what: 'read the clients', signal, timeoutMs: 10_000 }
    const result =
      connection?.kind === 'connected'
        ? await runScript(connection.host, clientsScript(cluster, node, sockets), options).catch(() => undefined)
        : undefined
    signal.throwIfAborted()
    return { node, text: result?.code === 0 ? result.stdout : '', atMs: Date.now(), hasLog: logsRejections(node) }
  })
  return parseClients(await Promise.all(answers))
}

function clientsScript(cluster: Cluster, node: Node, sockets: Sockets): Script {
  // The connections of peers show from which addresses the members connect.
  const ports = new Set(cluster.nodes.flatMap((each) => [...clientPorts(each), each.peer.port]))
  const filter = `( ${[...ports].map((port) => `sport = :${port} or dport = :${port}`).join(' or ')} )`
  const args = [cluster.service.name, logFileOf(node), String(lookBackS), notesPath(cluster), filter, sockets]
  return { text: script, args }
}

const script = shellFile(import.meta.url, './read-clients.sh')

/** Three attempts of gRPC, which waits up to 144 s for the next one. */
const lookBackS = 450

export function logsRejections({ settings }: Node): boolean {
  return !['error', 'panic', 'fatal'].includes(settings['log-level'] ?? '')
}
