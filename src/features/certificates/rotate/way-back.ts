import { suggest } from '#base/suggest.ts'
import { endOfKeylessCa } from '#desired/lost-ca-key.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { refusal, type Problem } from '#engine/problem.ts'
import type { PkiStore } from '#pki/store.ts'
import { endOfFormerSigner } from '../signer/rotation.ts'
import { rotationArgs } from './arguments.ts'
import { caTargetOf } from './ca-stages.ts'

/**
 * Names the expired thing that cannot be renewed: the old CA, the certificates of a signer that the inventory no longer
 * names, or those of a CA whose key is lost.
 */
export type ExpiredPart = 'CA' | 'certificates' | 'keyless'

/** The number of the CA that a rotation replaces: from the record of an unfinished rotation, or else from `pki/`. */
export function oldCaGeneration(store: PkiStore, resumedRecord: OperationRecord | undefined): number {
  return rotationArgs(resumedRecord).from ?? store.trusted[0] ?? store.generation
}

/** Tells what has expired of the old CA, whose generation is `from`. Undefined if nothing has. */
export function expiryOf(store: PkiStore, from: number, nowMs: number): ExpiredPart | undefined {
  if (store.expiringCa(from).notAfter.getTime() <= nowMs) return 'CA'
  if ((endOfKeylessCa(store, from)?.getTime() ?? Infinity) <= nowMs) return 'keyless'
  return (endOfFormerSigner(store, from)?.getTime() ?? Infinity) <= nowMs ? 'certificates' : undefined
}

/** Finds the reason why a rotation cannot go back. After an `expiry`, members would reject the old certificates. */
export function checkRollback(
  store: PkiStore,
  from: number,
  { abort }: { abort?: true },
  expiry?: ExpiredPart,
): Problem[] {
  if (abort === true && caTargetOf(store, from) === 'trust the new')
    return refusal({
      message: 'members have begun to trust only the new CA, so the rotation cannot be cancelled',
      next: [
        `finish it: ${suggest`rotate-certs --ca --continue`}`,
        `to replace the new CA afterwards: ${suggest`rotate-certs --ca`}`,
      ],
    })
  if (expiry === 'keyless' || isOneWay(store, from))
    return refusal({
      message: 'the key of the old CA is lost, so the rotation cannot be cancelled',
      next: `finish it: ${suggest`rotate-certs --ca --continue`}`,
    })
  if (expiry === undefined) return []
  if (expiry === 'certificates')
    return refusal({
      message: 'certificates of the old signer have expired, and the inventory no longer names it',
      next: [
        'set tls.signer to the old signer again, then run the same command',
        `or finish the rotation: ${suggest`rotate-certs --ca --continue`}`,
      ],
    })
  return refusal({
    message: 'the old CA has expired, so the rotation cannot be cancelled',
    answered: `valid until ${store.expiringCa(from).notAfter.toISOString()}`,
    next: `finish it: ${suggest`rotate-certs --ca --continue`}`,
  })
}

/** Whether `--abort` can still cancel the CA rotation of this record. */
export function canGoBack(store: PkiStore, record: OperationRecord): boolean {
  const from = oldCaGeneration(store, record)
  // The record may come from a host, and name a CA that does not exist.
  if (!store.authorities.some(({ generation }) => generation === from)) return true
  return checkRollback(store, from, { abort: true }, expiryOf(store, from, Date.now())).length === 0
}

/**
 * Whether a rollback is impossible because `pki/` was rebuilt from the hosts without the old CA's key. Clients may then
 * have certificates of other CAs, and cannot get one of the old CA.
 */
export function isOneWay(store: PkiStore, from: number): boolean {
  return store.records.takenBack.length > 0 && endOfKeylessCa(store, from) !== undefined
}
