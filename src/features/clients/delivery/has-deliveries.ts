import type { Cluster } from '#inventory/model.ts'

/** The code for deliveries is loaded only if this returns true. */
export function hasDeliveries({ deliveries, tls }: Cluster): boolean {
  return deliveries !== undefined && tls.mode !== 'off'
}
