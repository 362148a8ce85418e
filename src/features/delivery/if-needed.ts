import type { Cluster } from '#inventory/model.ts'
import type { Session } from '#session/session.ts'
import type { FollowUp } from '#session/stages/follow-up.ts'
import type { DeliveryResult } from './deliver.ts'
import type { DeliveryOptions, FailsOn } from './options.ts'

/** Delivers the certificates of clients with `deliver` to their machines. */
export const deliveries: FollowUp = {
  plan: async (session, options, { reissued }) =>
    (await load(session))?.planDeliveries(session, options, reissued) ?? [],
  apply: (session, options) => deliver(session, options, 'failures'),
  // The members have their new certificates, so the clients must get theirs too.
  afterFailure: (session, options) => deliver(session, options, 'nothing'),
}

/**
 * Delivers the client certificates, if the inventory has any `deliver`. It needs no lock, and a failure leaves the
 * members as they are. `again` is the command that repeats it, if not `up`.
 */
export async function deliver(
  session: Session,
  options: DeliveryOptions,
  failsOn: FailsOn,
  again?: string,
): Promise<DeliveryResult> {
  const loaded = await load(session)
  return loaded?.deliverCertificates(session, options, failsOn, again) ?? { isComplete: true, failed: [] }
}

export async function refuseUndeliverableIfNeeded(session: Session, options: DeliveryOptions): Promise<void> {
  await (await load(session))?.refuseUndeliverable(session, options)
}

export function hasDeliveries(cluster: Cluster): boolean {
  return cluster.deliveries !== undefined && cluster.tls.mode !== 'off'
}

/** Imports the delivery code only if it is needed. Most clusters have no deliveries, and start faster without it. */
async function load({ cluster }: Session): Promise<typeof import('./deliver.ts') | undefined> {
  return hasDeliveries(cluster) ? import('./deliver.ts') : undefined
}
