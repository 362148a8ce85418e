import { suggest } from '#base/suggest.ts'
import { actionFor, programCalled, type ClientChange, type ClientProgram } from '#etcd/client-programs.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ClientConnection } from '#observe/clients/parse.ts'
import type { RejectedClient } from '#observe/clients/rejected-clients.ts'
import { explainRejection } from '#observe/clients/rejections.ts'

/**
 * Returns the names of the clients at an address: those of their processes, if the `known` connections show them, or
 * else those of the certificates that the inventory delivers to that machine.
 */
export function namesAt({ deliveries = [] }: Cluster, address: string, known: readonly ClientConnection[]): string[] {
  const delivered = deliveries.filter(({ machine }) => machine.ssh.host === address).map(({ client }) => client)
  const running = known.flatMap((each) => (each.address === address ? (each.program ?? []) : []))
  return [...new Set(running.length > 0 ? running : delivered)]
}

/** Lists clients for a message: `10.0.0.8 (patroni), 10.0.0.9`. The names come from `namesAt`. */
export function clientsText(
  cluster: Cluster,
  addresses: readonly string[],
  known: readonly ClientConnection[],
): string {
  const shown = addresses.slice(0, maxShown).map((address) => {
    const names = namesAt(cluster, address, known)
    return names.length === 0 ? address : `${address} (${names.join(', ')})`
  })
  return [...shown, ...(addresses.length > maxShown ? [`and ${addresses.length - maxShown} more`] : [])].join(', ')
}

/** The highest number of clients that a message or a series of warnings names. */
export const maxShown = 20

/** Builds the warning about a caller whose TLS handshakes the members reject, with the cause and the fix. */
export function rejectedWarning(cluster: Cluster, client: RejectedClient, known: readonly ClientConnection[]) {
  const { why, fix } = explainRejection(client.reason)
  const name = clientsText(cluster, [client.address], known)
  const members = client.members.join(', ')
  const unlisted = unlistedName(cluster, client)
  const cause = unlisted === undefined ? why : `${why} for the name ${unlisted}`
  const fixes =
    unlisted === undefined
      ? [fix]
      : [
          `add '${unlisted}' to tls.sans in the inventory, then run: ${suggest`up`}`,
          'if the certificate has this name already, give the client the current ca.crt, and restart it',
        ]
  const code = 'client-rejected'
  if (client.isKnown)
    return { code, message: `the client ${name} cannot connect to ${members}: it ${cause}`, next: fixes }
  return {
    code,
    message: `a caller at ${client.address}, which is no known client, cannot connect to ${members}: it ${cause}`,
    next: [`a monitor or a health check needs no fix; if it is a client, ${fixes[0]}`, ...fixes.slice(1)],
  }
}

/** Returns the name by which a client has called a member, if the inventory does not put it into the certificate. */
function unlistedName({ tls, nodes }: Cluster, { reason, serverName, members }: RejectedClient): string | undefined {
  if (reason !== 'distrusts-member' || serverName === undefined) return undefined
  const memberNames = nodes
    .filter(({ name }) => members.includes(name))
    .flatMap(({ name, sans, peer, client }) => [name, ...sans, peer.address, ...client.advertise])
  const listed = new Set(['localhost', ...tls.sans, ...memberNames].map((name) => name.toLowerCase()))
  return listed.has(serverName) || listed.has(serverName.replace(/^[^.]+/, '*')) ? undefined : serverName
}

/** Says what programs need before they use a change. `names` adds to the clients of the inventory. */
export function needsText({ tls }: Cluster, change: ClientChange, names: readonly string[] = []): string {
  return clientNeedsText([...(tls.mode === 'off' ? [] : Object.keys(tls.clients)), ...names], change)
}

/** Like `needsText`, for these clients only. */
export function clientNeedsText(names: readonly string[], change: ClientChange): string {
  const programs = new Set(names.flatMap((name): ClientProgram | [] => programCalled(name) ?? []))
  const known = [...programs].map((program) => `${program.title} ${actions[actionFor(program, change)]}`)
  return [...known, `most ${known.length > 0 ? 'other ' : ''}programs ${usualNeed}`].join('; ')
}

const usualNeed = 'need a restart, not a reload'
const actions = { restart: 'needs a restart', reload: 'needs a reload', nothing: 'reads the new files by itself' }
