import type { ClientReading } from '#observe/clients/parse.ts'
import { readClients } from '#observe/clients/read.ts'
import { mayBeProbe, rejectedClients } from '#observe/clients/rejected-clients.ts'
import { readClientsUntil } from './after.ts'
import type { Watching } from './before.ts'
import { notReconnected } from './disruption.ts'
import { clientsText } from './text.ts'

/**
 * An operation, such as a CA rotation, pauses so that clients can load new files, unless the inventory's `reloadWith`
 * command reloads them. This checks that the reload has worked, and returns the reasons to pause after all. `operation`
 * identifies the operation: it is the start time in its record.
 */
export async function reasonsToPauseAfterReload(session: Watching, operation: string): Promise<string[]> {
  let reading = await readClients(session)
  const reloadedMs = reading.atMs
  // A client may still be reloading after its reload command has returned. Rejections of any age (since 0) are a reason
  // to wait, but only those after the reload are a reason to pause.
  if (reasonsToPause(session, reading, operation, 0).length > 0)
    await readClientsUntil(session, (next) => {
      reading = next
      return reasonsToPause(session, next, operation, 0).length === 0
    })
  return reasonsToPause(session, reading, operation, reloadedMs)
}

function reasonsToPause(
  { cluster, watched }: Watching,
  reading: ClientReading,
  operation: string,
  sinceMs: number,
): string[] {
  // A machine can have further addresses, so any of the inventory's clients may be behind an unknown one.
  const declared = cluster.deliveries?.map(({ client }) => client)
  const lagging = notReconnected(cluster, reading, operation, declared)?.addresses ?? []
  const previousClients = new Set(watched.flatMap((step) => step.reading.connections).map(({ address }) => address))
  // Count only callers that are evidently clients (`isKnown`), and no rejection that a health check or a port scan
  // would cause too (`mayBeProbe`). A revoked certificate is meant to be rejected.
  const rejected = rejectedClients(reading, previousClients)
    .filter((each) => each.isKnown && !mayBeProbe(each) && each.reason !== 'revoked' && each.lastMs > sinceMs)
    .map(({ address }) => address)
  const about = (addresses: string[], what: string): string[] =>
    addresses.length === 0 ? [] : [`${what}: ${clientsText(cluster, addresses, reading.connections)}`]
  return [
    ...about(rejected, 'these clients cannot connect'),
    ...about(lagging, 'these clients have not reconnected, so reloadWith may not have loaded their new files'),
  ]
}
