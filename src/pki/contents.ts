import type { KeyPair } from './ca.ts'
import type { Certificate } from './certificate.ts'
import { loadLeaf } from './files.ts'
import type { PkiFiles } from './publish.ts'
import { leafKey, newestLeaves, type Authority, type IssuedLeaf, type State } from './state.ts'

/** A member's or client's certificate in the store, with its key. */
export type StoredLeaf = KeyPair & IssuedLeaf

/** `chain`: the CAs above that of a signer. */
export type StoredCa = Authority & { certificate: Certificate; chain?: Certificate[] }

/** The part of a store in memory: its newest revision. */
export interface Contents {
  state: State
  /** In the order of their generations. */
  authorities: readonly StoredCa[]
  /** The newest certificate of each name and kind that a trusted CA has signed. */
  leaves: ReadonlyMap<string, StoredLeaf>
  crl: Uint8Array
}

/** The result of a change before it is published. `contents` is undefined if there is nothing to change. */
export interface Changed<T> {
  contents: Contents | undefined
  files: PkiFiles
  result: T
}

/** The certificates that this state needs. Those in `atHand` are not read again. */
export function leavesOf(
  folder: string,
  state: State,
  atHand: ReadonlyMap<string, StoredLeaf> = new Map(),
): ReadonlyMap<string, StoredLeaf> {
  return new Map(
    newestLeaves(state, state.ca.trusted).map((leaf) => {
      const inMemory = atHand.get(leafKey(leaf))
      return [leafKey(leaf), inMemory?.serial === leaf.serial ? inMemory : { ...leaf, ...loadLeaf(folder, leaf) }]
    }),
  )
}
