import type { PkiReader } from './reader.ts'
import type { IssuedLeaf } from './state.ts'

/** Whether a newer certificate of this name and kind has replaced it, or its CA is no longer trusted. */
export function isReplaced(store: PkiReader, { name, kind, ca, serial }: IssuedLeaf): boolean {
  return store.leaf(name, kind, ca)?.serial !== serial
}

/** Returns those of `leaves` that members accept: not revoked, not expired, and of a trusted CA. */
export function stillValid(store: PkiReader, leaves: readonly IssuedLeaf[], now: Date): IssuedLeaf[] {
  const revoked = new Set(store.revoked.map(({ serial }) => serial))
  return leaves.filter(
    (leaf) =>
      !revoked.has(leaf.serial) && store.trusted.includes(leaf.ca) && store.load(leaf).certificate.notAfter > now,
  )
}
