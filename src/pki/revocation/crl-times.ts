import type { Cluster } from '#inventory/model.ts'
import type { CrlTimes } from '../store.ts'

/** A CRL is valid as long as a certificate, so every renewal of certificates renews it in time. */
export function crlTimes({ tls }: Pick<Cluster, 'tls'>, now: Date): CrlTimes {
  return { thisUpdate: now, nextUpdate: new Date(now.getTime() + tls.leafDays * 86_400_000) }
}
