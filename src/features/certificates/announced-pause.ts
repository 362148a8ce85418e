import { existsSync, readFileSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'

import { usableClients } from '#desired/revoked-clients.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { bundleOf } from '#pki/certificate.ts'
import type { PkiStore } from '#pki/store.ts'
import { clientBundlePath } from './export-at-pause.ts'

/**
 * An operation, such as a CA rotation, pauses so that the user can update the clients. If only the hosts have its
 * record, they are not trusted, and this returns what `pki/` confirms: in `told` the stage whose instructions for the
 * pause were printed, and the arguments at that time.
 */
export function announcedPause(
  store: PkiStore | undefined,
  unverifiedRecord: OperationRecord,
): Pick<OperationRecord, 'told'> & Partial<Pick<OperationRecord, 'args'>> {
  if (store === undefined) return { told: [] }
  const { pause } = store.records
  if (pause?.operation === unverifiedRecord.name && isDeepStrictEqual(pause.trusted, store.trusted))
    return pause.since === unverifiedRecord.since ? { told: [pause.stage], args: pause.args } : { told: [] }
  // Releases up to 1.1.0 did not record their pauses in `pki/`, but wrote the clients' files there.
  const hasFiles = hasCurrentBundle(store) && usableClients(store).every((name) => store.leaf(name, 'client'))
  return { told: hasFiles && unverifiedRecord.claimedPause !== undefined ? [unverifiedRecord.claimedPause] : [] }
}

/** Whether the clients' bundle in `pki/` has the present CAs. A pause writes it, and the end of a rotation updates it. */
export function hasCurrentBundle(store: PkiStore): boolean {
  const path = clientBundlePath(store)
  return existsSync(path) && readFileSync(path, 'utf8') === bundleOf(store.clientTrust())
}
