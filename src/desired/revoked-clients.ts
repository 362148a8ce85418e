import { newestClientLeaf } from '#pki/client-files.ts'
import type { LeafKind } from '#pki/leaf.ts'
import { isUsersClient } from '#pki/own-client.ts'
import type { PkiStore } from '#pki/store.ts'

/** A revoked client gets no new certificate automatically: not from `up`, a renewal or a new CA. */
export function isClientRevoked(store: PkiStore, { name, kind }: { name: string; kind: LeafKind }): boolean {
  if (!isUsersClient({ name, kind })) return false
  const last = store.issued.findLast((leaf) => leaf.kind === kind && leaf.name === name)
  // `withheld` lists the clients that a lost copy of `pki/` may have revoked.
  return last === undefined ? store.withheld.includes(name) : store.isRevoked(last.serial)
}

/** Returns the names of all clients with a usable certificate, except for the admin. */
export function usableClients(store: PkiStore): string[] {
  const clients = store.issued.filter(isUsersClient)
  const names = new Set(clients.map(({ name }) => name))
  return [...names].filter(
    (name) => newestClientLeaf(store, name) !== undefined && !isClientRevoked(store, { name, kind: 'client' }),
  )
}
