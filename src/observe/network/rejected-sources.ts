import { shellFile } from '#base/shell-file.ts'
import { runScript } from '#engine/run-script.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { canonicalIp } from '#pki/sans.ts'
import type { ObserveContext } from '../hosts.ts'
import { logFileOf } from '../member-log.ts'
import { memberList } from '../members.ts'
import { reachedHosts, type ObservedState } from '../state.ts'
import { peerCertificateAddresses } from './peer-connections.ts'
import type { ObservedWire } from './tls-endpoints.ts'

/** A member that connects to its peers from an address that its certificate does not name, for example behind NAT. */
export interface RejectedSource {
  member: NodeName
  address: string
}

/**
 * Finds members that their peers reject for their source address. Only the peers see that address, so this reads their
 * journals, but only if a member's metrics (in `wire`) show a peer without a connection.
 */
export async function readRejectedSources(
  { cluster, connections, signal }: Pick<ObserveContext, 'cluster' | 'connections' | 'signal'>,
  observed: ObservedState,
  wire: ReadonlyMap<NodeName, ObservedWire>,
): Promise<RejectedSource[]> {
  // The metric still lists removed members as inactive. Ignore them: otherwise anybody who tries the key of a removed
  // host would cause a warning.
  const members = memberList(observed)
  const isListed = (peer: string): boolean => members?.some(({ id }) => id === peer) !== false
  const isMissing = [...wire.values()].some(
    ({ metrics }) =>
      metrics.kind === 'read' &&
      [...metrics.metrics.activePeers].some(([peer, active]) => active === 0 && isListed(peer)),
  )
  if (!isMissing) return []
  const running = reachedHosts(observed).filter(([, hostState]) => hostState.process !== undefined)
  const texts = running.map(async ([name]) => {
    const connection = connections.get(name)
    if (connection?.kind !== 'connected') return ''
    const script = {
      text: rejections,
      args: [cluster.service.name, logFileOf(cluster.nodes.find((node) => node.name === name))],
    }
    const options = { what: 'read the journal', signal, timeoutMs: 5000 }
    const result = await runScript(connection.host, script, options).catch(() => undefined)
    return result?.stdout ?? ''
  })
  return rejectedSources(cluster, observed, (await Promise.all(texts)).join('\n'))
}

/**
 * Reads lines such as `"10.0.0.9" does not match any of DNSNames ["localhost" "node1"]`, in which the names are those
 * of the certificate. Omits an address that the member's certificate names now: `up` has replaced it, and the line is
 * older.
 */
export function rejectedSources(cluster: Cluster, observed: ObservedState, journal: string): RejectedSource[] {
  const hosts = new Map(reachedHosts(observed))
  const lines = journal.replaceAll('\\"', '"').matchAll(/"([\da-f.:]+)" does not match any of DNSNames \[([^\]]*)\]/g)
  const entries = [...lines].flatMap(([, address = '', names = '']) => {
    const member = cluster.nodes.find(({ name }) => names.includes(`"${name}"`))?.name
    if (member === undefined) return []
    if (peerCertificateAddresses(cluster, hosts.get(member)).includes(canonicalIp(address) ?? address)) return []
    return [[`${member} ${address}`, { member, address }] as const]
  })
  return [...new Map(entries).values()]
}

const rejections = shellFile(import.meta.url, './read-rejections.sh')
