import { suggest } from '#base/suggest.ts'
import { endOfKeylessCa } from '#desired/lost-ca-key.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { refusal, type Problem } from '#engine/problem.ts'
import type { PkiStore } from '#pki/store.ts'
import { endOfLeftSigner } from '../signer/rotation.ts'
import { rotationArgs } from './arguments.ts'
import { caTargetOf } from './ca-stages.ts'

/**
 * Names the expired thing that cannot be renewed: the old CA, the certificates of a signer that the inventory no longer
 * names, or those of a CA whose key is lost.
 */
export type Expiry = 'CA' | 'certificates' | 'keyless'

export function oldCaGeneration(store: PkiStore, own: OperationRecord | undefined): number {
  return rotationArgs(own).from ?? store.trusted[0] ?? store.generation
}

export function expiryOf(store: PkiStore, from: number, nowMs: number): Expiry | undefined {
  if (store.expiringCa(from).notAfter.getTime() <= nowMs) return 'CA'
  if ((endOfKeylessCa(store, from)?.getTime() ?? Infinity) <= nowMs) return 'keyless'
  return (endOfLeftSigner(store, from)?.getTime() ?? Infinity) <= nowMs ? 'certificates' : undefined
}

/** Finds the reason why a rotation cannot go back. After an `expiry`, members would reject the old certificates. */
export function checkWayBack(store: PkiStore, from: number, { abort }: { abort?: true }, expiry?: Expiry): Problem[] {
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

export function canGoBack(store: PkiStore, record: OperationRecord): boolean {
  const from = oldCaGeneration(store, record)
  // A host can claim any number.
  if (!store.authorities.some(({ generation }) => generation === from)) return true
  return checkWayBack(store, from, { abort: true }, expiryOf(store, from, Date.now())).length === 0
}

/** After a takeback without the CA's key, clients may have certificates of other CAs, and none can get one of this CA. */
export function isOneWay(store: PkiStore, from: number): boolean {
  return store.records.takenBack.length > 0 && endOfKeylessCa(store, from) !== undefined
}
