import { isUsersClient } from '../own-client.ts'
import type { PkiReader } from '../reader.ts'
import type { Revocation } from '../state.ts'
import { readCrl } from './read-crl.ts'

/**
 * Returns the serials in the revocation list that the user has revoked. Their open connections must end, which takes a
 * restart of members. That is not done for the replaced keys of members and admins, which commands revoke by
 * themselves, nor for imported revocations of certificates that members have never accepted.
 */
export function revokedByUser(store: PkiReader): string[] {
  const clients = new Set(store.issued.filter(isUsersClient).map(({ serial }) => serial))
  const chosen = store.revoked.filter(
    (each) => each.neverAccepted !== true && (clients.has(each.serial) || !isAutomatic(each)),
  )
  if (chosen.length === 0) return []
  const listed = new Set(readCrl(store.crl()).revoked.map(({ serial }) => serial))
  return chosen.map(({ serial }) => serial).filter((serial) => listed.has(serial))
}

/** Whether it has a reason with which commands revoke the keys of members and admins. */
export function isAutomatic({ reason }: Revocation): boolean {
  return reason === 'superseded' || reason === 'cessationOfOperation'
}
