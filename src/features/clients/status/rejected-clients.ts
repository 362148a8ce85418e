import { suggest } from '#base/suggest.ts'
import type { Cluster } from '#inventory/model.ts'
import { recentlyLost } from '#observe/clients/notes.ts'
import type { ClientReading, LoggedRejection } from '#observe/clients/parse.ts'
import { readClients } from '#observe/clients/read.ts'
import { rejectedClients } from '#observe/clients/rejected-clients.ts'
import { formerMembersOutside } from '#preflight/members/former-members.ts'
import { clientsText, maxShown, rejectedWarning } from '#session/clients/text.ts'
import type { StatusSection, StatusWarning } from '#session/status-section.ts'

/** Warns of clients that etcd rejects, and of those that a command has disconnected. */
export const rejectedClientsSection: StatusSection<object, ClientReading> = {
  // `readEarly` runs while `status` first probes the members, which saves a round trip. It also sees the connections of
  // those probes, so it is used only if it has nothing to report. If it returns undefined, `read` runs afterwards. With
  // `if-needed`, a host lists its connections only if it has rejected a handshake or noted a lost client.
  async readEarly(context) {
    const reading = await readClients(context, 'if-needed')
    return reading.rejections.length === 0 && recentlyLost(reading).size === 0 ? reading : undefined
  },
  async read(context, pki) {
    const formerMembers = formerMembersOutside(context.cluster, pki).map(({ client }) => client.address)
    const reading = withoutOwnProbes(await readClients(context, 'if-needed'), formerMembers)
    // `unread.connections` names the members whose connections were not read, and `notes` has each host that answered.
    // If a caller is rejected, read the connections of all members, as it may be connected to another one.
    const isPartial = reading.unread.connections.some((name) => reading.notes.has(name))
    if (!isPartial || rejectedClients(reading, new Set()).length === 0) return reading
    return withoutOwnProbes(await readClients(context), formerMembers)
  },
  evaluate: ({ cluster }, reading) => ({
    json: {},
    warnings: reading === undefined ? [] : [...clientWarnings(cluster, reading), ...unreadLogNotes(reading)],
  }),
  needsAttention: () => false,
  lines: () => [],
}

function unreadLogNotes({ unreadLogs = [] }: ClientReading): StatusWarning[] {
  return unreadLogs.map((host) => ({
    host,
    code: 'host-unreadable',
    message: "the member's log could not be read, so it is unknown whether it rejects clients",
    next: [`to see the error: ${suggest`logs --on ${host}`}`],
    severity: 'note',
  }))
}

/**
 * Drops the rejections that `status` causes itself. It probes former members from a member's host, and their DNS names
 * may lead to current members by now.
 */
export function withoutOwnProbes(reading: ClientReading, formerMemberNames: readonly string[]): ClientReading {
  const isOwn = ({ fromHost, serverName = '' }: LoggedRejection): boolean =>
    fromHost !== undefined && formerMemberNames.includes(serverName)
  return { ...reading, rejections: reading.rejections.filter((each) => !isOwn(each)) }
}

/** Returns a warning for each rejected client, and one for the clients that have not reconnected since a command. */
export function clientWarnings(cluster: Cluster, reading: ClientReading): StatusWarning[] {
  const { connections, unread } = reading
  // The addresses of the clients that one of our commands has disconnected in the last day.
  const cutOff = recentlyLost(reading)
  const rejected = rejectedClients(reading, cutOff)
  const active = new Set([...connections, ...rejected].map(({ address }) => address))
  // Report missing clients only if all connections were read. Otherwise they may be connected to the unread member.
  const missing =
    unread.connections.length > 0 ? [] : [...recentlyLost(reading, hourMs)].filter((each) => !active.has(each))
  const warnings = rejected.slice(0, maxShown).map((client): StatusWarning => {
    // Any program may reach the port. Raise attention only for a real client that keeps retrying or was disconnected.
    const needsAttention = client.isKnown && (client.persists || cutOff.has(client.address))
    return {
      host: undefined,
      ...rejectedWarning(cluster, client, connections),
      severity: needsAttention ? 'attention' : 'note',
    }
  })
  if (missing.length === 0) return warnings
  return [
    ...warnings,
    {
      code: 'client-missing',
      host: undefined,
      message: `these clients have not returned since a change in the last hour: ${clientsText(cluster, missing, [])}`,
      next: [`give them the current endpoints, and restart them: ${suggest`endpoints`}`],
      severity: 'note',
    },
  ]
}

const hourMs = 3_600_000
