import { usageError } from '#base/errors.ts'
import type { Cluster } from '#inventory/model.ts'
import type { PendingRequest } from '#pki/signer/pending.ts'
import type { PkiStore } from '#pki/store.ts'

export function refuseUnlessByHand({ pki: { signer }, name }: Cluster): void {
  if (signer === undefined)
    throw usageError(
      `${name} has no tls.signer: etcd-deploy signs its certificates itself`,
      "to let a person sign them, set in the inventory: tls: { signer: { ca: './issuing-ca.pem' } }",
    )
  if (signer.signWith !== undefined)
    throw usageError(
      `a program signs the certificates of ${name}, whenever a command needs one`,
      'to sign by hand instead, remove tls.signer.signWith from the inventory',
    )
}

/** The requests without an answer. */
export function outstanding({ signing }: PkiStore): PendingRequest[] {
  return signing.pending.filter((pending) => signing.answerOf(pending) === undefined)
}
