import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import { removePath } from '#base/durable-files.ts'
import { newestClientLeaf } from './client-files.ts'
import { writeInPki } from './files.ts'
import type { PkiStore, StoredLeaf } from './store.ts'

/**
 * Returns the certificate that a client is taken to have if the user copies its files by hand (it has no `deliver` in
 * the inventory). After a renewal in `pki/`, this is the previous one, until the user exports the new one or revokes
 * the previous one.
 */
export function certificateAtClient(store: PkiStore, name: string): StoredLeaf | undefined {
  return recordedAtClient(store, name) ?? newestClientLeaf(store, name)
}

/** Records that the client still has `previous`, unless it has an even older certificate. Returns the one it has. */
export function recordCertificateAtClient(store: PkiStore, previous: StoredLeaf): StoredLeaf {
  const older = recordedAtClient(store, previous.name)
  if (older !== undefined) return older
  writeInPki(store.folder, [{ path: pathOf(store, previous.name), content: `${previous.serial}\n` }])
  return previous
}

/** Records that the user has the newest certificate of this client. */
export function noteExported(store: PkiStore, name: string): void {
  try {
    removePath(pathOf(store, name))
  } catch {
    // An export also works with a read-only copy of pki/.
  }
}

/** The previous certificate that the client is recorded to have, unless it is revoked or its CA is not trusted. */
function recordedAtClient(store: PkiStore, name: string): StoredLeaf | undefined {
  const serial = serialIn(pathOf(store, name))
  const leaf = store.issued.find((each) => each.serial === serial)
  const isUsable = leaf !== undefined && store.trusted.includes(leaf.ca) && !store.isRevoked(leaf.serial)
  return isUsable ? store.load(leaf) : undefined
}

function serialIn(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8').trim()
  } catch {
    return undefined
  }
}

function pathOf(store: PkiStore, name: string): string {
  return join(store.folder, 'not-exported', name)
}
