import { suggest } from '#base/suggest.ts'
import type { Cluster } from '#inventory/model.ts'
import { recentlyLost } from '#observe/clients/notes.ts'
import type { ClientReading, LoggedRejection } from '#observe/clients/parse.ts'
import { readClients } from '#observe/clients/read.ts'
import { rejectedClients } from '#observe/clients/rejected-clients.ts'
import { endedMembersOf } from '#preflight/members/ended.ts'
import { clientsText, maxShown, rejectedWarning } from '#session/clients/text.ts'
import type { StatusSection, StatusWarning } from '#session/status-section.ts'

/** Warns of clients that etcd rejects, and of those that a command has cut off. */
export const rejectedClientsSection: StatusSection<object, ClientReading> = {
  // This reading sees the connections of `status` itself, so it counts only if it has nothing to report.
  async readEarly(context) {
    const reading = await readClients(context, 'if-needed')
    return reading.rejections.length === 0 && recentlyLost(reading).size === 0 ? reading : undefined
  },
  async read(context, pki) {
    const ended = endedMembersOf(context.cluster, pki).map(({ client }) => client.address)
    const reading = withoutOwnProbes(await readClients(context, 'if-needed'), ended)
    // A caller that one member rejects may be connected to another one.
    const isPartial = reading.unread.connections.some((name) => reading.notes.has(name))
    if (!isPartial || rejectedClients(reading, new Set()).length === 0) return reading
    return withoutOwnProbes(await readClients(context), ended)
  },
  evaluate: ({ cluster }, reading) => ({
    json: {},
    warnings: reading === undefined ? [] : clientWarnings(cluster, reading),
  }),
  needsAttention: () => false,
  lines: () => [],
}

/** Each `status` asks for lost members from a member's host. Their DNS names may lead to present members by now. */
export function withoutOwnProbes(reading: ClientReading, lostNames: readonly string[]): ClientReading {
  const isOwn = ({ fromHost, serverName = '' }: LoggedRejection): boolean =>
    fromHost !== undefined && lostNames.includes(serverName)
  return { ...reading, rejections: reading.rejections.filter((each) => !isOwn(each)) }
}

export function clientWarnings(cluster: Cluster, reading: ClientReading): StatusWarning[] {
  const { connections, unread } = reading
  const cutOff = recentlyLost(reading)
  const rejected = rejectedClients(reading, cutOff)
  const active = new Set([...connections, ...rejected].map(({ address }) => address))
  // A client may be connected to a member whose connections are unknown.
  const missing =
    unread.connections.length > 0 ? [] : [...recentlyLost(reading, hourMs)].filter((each) => !active.has(each))
  const warnings = rejected.slice(0, maxShown).map((client): StatusWarning => {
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
