import { refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Cluster } from '#inventory/model.ts'
import { canonicalSerial } from '#pki/certificate.ts'
import { isUsersClient } from '#pki/own-client.ts'
import type { Revocation } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'

/** Returns the serials in `tls.revoked` that `pki/` lacks. Refuses any that a member or a host's etcdctl uses. */
export function listedRevocations({ tls }: Cluster, store: PkiStore | undefined): Revocation[] {
  const listed = tls.mode === 'off' ? [] : (tls.revoked ?? []).map(canonicalSerial)
  const missing = listed.filter((serial) => store?.isRevoked(serial) !== true)
  const used = store?.issued.find(
    ({ name, kind, serial, ca }) =>
      missing.includes(serial) && !isUsersClient({ name, kind }) && store.leaf(name, kind, ca)?.serial === serial,
  )
  if (used !== undefined)
    throw refusedError({
      message: `tls.revoked contains ${used.serial}, the present ${used.kind} certificate of ${used.name}`,
      next: `remove it from the list, replace the certificate with ${suggest`rotate-certs`}, and add it again`,
    })
  return missing.map((serial) => ({ serial, revokedAt: new Date().toISOString(), reason: 'unspecified' }))
}
