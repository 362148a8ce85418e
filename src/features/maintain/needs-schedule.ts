import { longLeafDays } from '#inventory/lifetimes.ts'
import type { Cluster } from '#inventory/model.ts'

/** Returns the key of the inventory that makes certificates short-lived, so that only a schedule prevents an outage. */
export function whyScheduleIsNeeded({ tls, pki }: Pick<Cluster, 'tls' | 'pki'>): string | undefined {
  if (tls.mode === 'off') return undefined
  if (pki.signer !== undefined) return 'tls.signer'
  if (tls.leafDays < longLeafDays) return 'tls.leafDays'
  const short = Object.entries(tls.clients).find(([, { days = tls.leafDays }]) => days < longLeafDays)
  return short && `tls.clients.${short[0]}.days`
}
