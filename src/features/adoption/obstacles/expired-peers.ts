import { leafOf } from '#found/admission.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import type { Obstacle } from './obstacles.ts'

interface Conversion {
  memberCount: number
  /** The member that gets a new certificate before any other one restarts. */
  renewed?: string | undefined
}

/**
 * Peers keep their connections after a certificate has expired, so the cluster looks healthy. But a restarted member
 * cannot connect to such a peer, not even after a rollback.
 */
export function expiredPeers(
  etcds: ReadonlyMap<string, UnmanagedEtcd>,
  { memberCount, renewed }: Conversion,
  now: Date,
): Obstacle[] {
  if (memberCount < 2) return []
  return [...etcds].flatMap(([member, etcd]) => {
    const leaf = etcd.settings['listen-peer-urls']?.includes('https:') === true ? leafOf(etcd, 'peer') : undefined
    if (leaf === undefined || leaf.notAfter > now || member === renewed) return []
    return {
      member,
      message: `its peer certificate expired on ${leaf.notAfter.toISOString().slice(0, 10)}, so a restarted member could not connect to it again`,
      next: `renew ${etcd.settings['peer-cert-file']} with the previous tool before any member restarts; etcd reads the new file while it runs`,
    }
  })
}
