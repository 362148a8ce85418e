import { fstatSync } from 'node:fs'

import type { SnapshotContents } from './snapshot-contents.ts'
import type { KeysHash } from './snapshot-hash.ts'
import type { SnapshotSum } from './snapshot-sum.ts'

/** What this run has learnt about a file, so that it is not read again. */
export interface KnownFacts {
  sum?: Omit<SnapshotSum, 'sha256WithSum'>
  contents?: SnapshotContents
  keysHash?: KeysHash
}

const known = new Map<string, KnownFacts>()

/** Returns the facts to read and to add to. After any change of the file, they are empty again. */
export function knownFacts(descriptor: number): KnownFacts {
  const { dev, ino, size, mtimeNs, ctimeNs } = fstatSync(descriptor, { bigint: true })
  const key = [dev, ino, size, mtimeNs, ctimeNs].join()
  return known.getOrInsert(key, {})
}
