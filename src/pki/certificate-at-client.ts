import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import { removePath, writeFiles } from '#base/durable-files.ts'
import { newestOf } from './client-files.ts'
import type { PkiStore, StoredLeaf } from './store.ts'

/**
 * Returns the certificate that a client without `deliver` is taken to have. After a renewal in `pki/`, this is the
 * previous one, until the user exports the new one or revokes the previous one.
 */
export function certificateAtClient(store: PkiStore, name: string): StoredLeaf | undefined {
  return kept(store, name) ?? newestOf(store, name)
}

/** Records that the client still has `previous`, unless it has an even older certificate. Returns the one it has. */
export function keepHandedOut(store: PkiStore, previous: StoredLeaf): StoredLeaf {
  const older = kept(store, previous.name)
  if (older !== undefined) return older
  writeFiles([{ path: pathOf(store, previous.name), content: `${previous.serial}\n`, mode: 0o600 }])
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

function kept(store: PkiStore, name: string): StoredLeaf | undefined {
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
