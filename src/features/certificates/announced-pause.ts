import { existsSync, readFileSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'

import { usableClients } from '#desired/revoked-clients.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { bundleOf } from '#pki/certificate.ts'
import type { PkiStore } from '#pki/store.ts'
import { clientBundlePath } from './export-at-pause.ts'

/**
 * Returns what `pki/` confirms of an operation that only hosts have recorded: the pause whose instructions were
 * printed, and the arguments at that time.
 */
export function announcedPause(
  store: PkiStore | undefined,
  claim: OperationRecord,
): Pick<OperationRecord, 'told'> & Partial<Pick<OperationRecord, 'args'>> {
  if (store === undefined) return { told: [] }
  const { pause } = store.records
  if (pause?.operation === claim.name && isDeepStrictEqual(pause.trusted, store.trusted))
    return pause.since === claim.since ? { told: [pause.stage], args: pause.args } : { told: [] }
  // Releases up to 1.1.0 did not record their pauses in `pki/`, but wrote the clients' files there.
  const hasFiles = hasCurrentBundle(store) && usableClients(store).every((name) => store.leaf(name, 'client'))
  return { told: hasFiles && claim.claimedPause !== undefined ? [claim.claimedPause] : [] }
}

/** Whether the clients' bundle in `pki/` has the present CAs. A pause writes it, and the end of a rotation updates it. */
export function hasCurrentBundle(store: PkiStore): boolean {
  const path = clientBundlePath(store)
  return existsSync(path) && readFileSync(path, 'utf8') === bundleOf(store.clientTrust())
}
