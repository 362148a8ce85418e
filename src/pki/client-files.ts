import type { Secret } from '#base/secret.ts'
import { bundleOf } from './certificate.ts'
import type { PkiStore, StoredLeaf } from './store.ts'

export interface HandoutFile {
  name: string
  content: string | Secret
  mode: number
}

/** The files that a client needs: the trusted CAs (both during a CA rotation), its certificate and its key. */
export function handoutFiles(store: PkiStore, leaf: StoredLeaf): HandoutFile[] {
  return [
    { name: 'ca.crt', content: bundleOf(store.clientTrust()), mode: 0o644 },
    { name: `${leaf.name}.crt`, content: leaf.certificate.pem, mode: 0o644 },
    { name: `${leaf.name}.key`, content: leaf.key, mode: 0o600 },
  ]
}

/** The newest client certificate of this name, whichever trusted CA signed it. */
export function newestClientLeaf(store: PkiStore, name: string): StoredLeaf | undefined {
  const present = store.generationFor({ name, kind: 'client' })
  return [present, ...store.trusted].map((ca) => store.leaf(name, 'client', ca)).find((leaf) => leaf !== undefined)
}
