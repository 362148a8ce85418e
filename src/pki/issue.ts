import { usageError } from '#base/errors.ts'
import type { Changed, Contents, StoredLeaf } from './contents.ts'
import { leafFiles } from './files.ts'
import type { Leaf, LeafRequest } from './leaf.ts'
import { reservedPeerName } from './peer-name.ts'
import { withoutRequests, type PendingRequest } from './signer/pending.ts'
import { leafKey, type IssuedLeaf } from './state.ts'

/** A signed certificate of a member or client, with its key, that is not stored yet. */
export interface MadeLeaf {
  request: Pick<IssuedLeaf, 'name' | 'kind'>
  leaf: Leaf & Pick<IssuedLeaf, 'requested'>
}

/**
 * The peer port can be restricted to one common name. Refuses that name for a server or client certificate, which would
 * otherwise be admitted there.
 */
export function refuseReservedName(cluster: string, requests: readonly LeafRequest[]): void {
  const reserved = reservedPeerName(cluster)
  if (requests.some(({ kind, cn }) => kind !== 'peer' && cn === reserved))
    throw usageError(
      `the common name ${reserved} is reserved for the connections between members`,
      'choose another one',
    )
}

/**
 * Returns the contents of `pki/` with these new certificates, and the files to write for its next revision. `ca` is the
 * number (generation) of the CA that has signed them. `answered` are the stored requests to an external CA that they
 * fulfil, which are removed.
 */
export function withLeaves(
  contents: Contents,
  { ca, made, answered }: { ca: number; made: readonly MadeLeaf[]; answered: readonly PendingRequest[] },
): Changed<(StoredLeaf & Leaf)[]> {
  const revision = contents.state.revision + 1
  const leaves = made.map(({ request: { name, kind }, leaf }) => {
    return { ...leaf, name, kind, ca, revision, serial: leaf.certificate.serial }
  })
  const files = Object.fromEntries(leaves.flatMap((leaf) => Object.entries(leafFiles(leaf, leaf))))
  const entries = leaves.map(({ name, kind, serial, requested }) => ({
    name,
    kind,
    ca,
    revision,
    serial,
    ...(requested && { requested }),
  }))
  const state = { ...withoutRequests(contents.state, answered), leaves: [...contents.state.leaves, ...entries] }
  const newest = new Map<string, StoredLeaf>([
    ...contents.leaves,
    ...leaves.map((leaf) => [leafKey(leaf), leaf] as const),
  ])
  return { contents: { ...contents, state, leaves: newest }, files, result: leaves }
}
