import type { Session } from '../../../session/session.ts'
import type { DeliveryOptions } from '../../certificates/pause-deliveries.ts'
import type { Delivered, FailsOn } from './deliver.ts'

/** Calls `deliverCertificates`, whose code is loaded only if a client of the inventory has `deliver`. */
export async function deliverIfAny(
  session: Session,
  options: DeliveryOptions,
  failsOn: FailsOn,
  again?: string,
): Promise<Delivered> {
  if (!delivers(session)) return { isComplete: true, failed: [] }
  const { deliverCertificates } = await import('./deliver.ts')
  return deliverCertificates(session, options, failsOn, again)
}

/** The same for `refuseUndeliverable`. */
export async function refuseUndeliverableIfAny(session: Session, options: DeliveryOptions): Promise<void> {
  if (delivers(session)) await (await import('./deliver.ts')).refuseUndeliverable(session, options)
}

function delivers({ cluster }: Session): boolean {
  return cluster.deliveries !== undefined && cluster.tls.mode !== 'off'
}
