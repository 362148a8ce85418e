import { usableClients } from '#desired/revoked-clients.ts'
import { deliver } from '#features/delivery/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { reasonsToPauseAfterReload } from '#session/clients/harm.ts'
import type { CommonOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'

interface Pause {
  /** The generation of the old CA. */
  from: number
  aborting: boolean
  /** Set if the old CA or its certificates have expired. */
  expiry: string | undefined
  record: { since: string }
}

/** Delivers the files that a pause of a CA rotation asks for. Returns true if nothing is left for the user to do. */
export async function deliverAtPause(
  session: Session,
  options: CommonOptions,
  { from, aborting, expiry, record }: Pause,
): Promise<boolean> {
  const { cluster, emit } = session
  const store = cluster.deliveries && (await session.state.openPki())
  if (store === undefined) return false
  // With `'nothing'`, a failed delivery does not throw.
  const { isComplete: isDelivered } = await deliver(session, options, 'nothing')
  const outgoingGeneration = aborting ? store.next : from
  const isForeign = store.authorities.some(
    ({ generation, imported, isSigner, kinds }) =>
      generation === outgoingGeneration && (imported ?? (isSigner && kinds?.includes('client'))),
  )
  const reasons = reasonsToPause(cluster, { clients: usableClients(store), isForeign, isDelivered })
  // Check whether the reload has harmed a client. That is needless in a rollback, where a client that loaded nothing
  // loses nothing, and after an expiry, where it is locked out already.
  if (reasons.length === 0 && !aborting && expiry === undefined)
    reasons.push(...(await reasonsToPauseAfterReload(session, record.since)))
  const message =
    reasons.length === 0
      ? 'no pause is needed: every client has its new files and was reloaded'
      : `the rotation pauses: ${reasons.join('; ')}`
  emit({ type: 'note', message })
  return reasons.length === 0
}

interface KnownClients {
  /** All clients with a certificate in `pki/` that is not revoked. */
  clients: readonly string[]
  /** Members will stop trusting an imported CA or that of a signer. */
  isForeign: boolean
  isDelivered: boolean
}

/**
 * Lists the reasons to pause a CA rotation. The next stage locks out every client without the new files, so even the
 * possibility of unknown clients is a reason.
 */
export function reasonsToPause(
  { tls, deliveries = [] }: Cluster,
  { clients, isForeign, isDelivered }: KnownClients,
): string[] {
  const byHand = clients.flatMap((name) => {
    const delivery = deliveries.find(({ client }) => client === name)
    if (delivery === undefined)
      return [`copy the new files to the client ${name} yourself, as it has no deliver in the inventory`]
    return delivery.reloadWith === undefined
      ? [`reload the client ${name} yourself, as it has no reloadWith in the inventory`]
      : []
  })
  return [
    ...(isDelivered ? [] : ['a delivery has failed']),
    ...byHand,
    ...(tls.mode === 'server' ? ["with tls.mode 'server', clients without a certificate are unknown"] : []),
    ...(isForeign ? ['the outgoing CA may have signed client certificates that are not in pki/'] : []),
  ]
}
