import type { ReadBytes } from '#etcd/snapshot/bbolt-bytes.ts'
import { readMeta } from '#etcd/snapshot/bbolt-meta.ts'
import { BboltDatabase } from '#etcd/snapshot/bbolt.ts'
import { bucketsOf, compactedRevision, versionInElement } from '#etcd/snapshot/snapshot-contents.ts'
import type { ObserveContext } from '../hosts.ts'
import type { HostFile } from './host-file.ts'
import { readOnHost } from './read-pages.ts'

/** The facts in the few pages of a database that hold no keys. */
export interface StoredFacts {
  /** The part of the file that the database uses. */
  totalSizeBytes: number
  clusterVersion: string | null
  authEnabled: boolean
  compacted: number
}

export function readFacts(context: ObserveContext, file: HostFile): Promise<StoredFacts> {
  return readOnHost(context, file, factsOf)
}

export function factsOf(read: ReadBytes, sizeBytes: number): StoredFacts {
  const meta = readMeta(read, sizeBytes)
  const database = new BboltDatabase(read, meta)
  let clusterVersion: string | null = null
  let authEnabled = false
  for (const { name, bucket } of bucketsOf(database).filter((each) => ['auth', 'cluster'].includes(each.name)))
    database.each(bucket, (element) => {
      const key = `${name}/${element.key.toString()}`
      if (key === 'auth/authEnabled') element.value((piece) => (authEnabled = piece[0] === 1))
      if (key === 'cluster/clusterVersion') clusterVersion = versionInElement(element)
    })
  const totalSizeBytes = meta.pages * meta.pageSize
  return { totalSizeBytes, clusterVersion, authEnabled, compacted: compactedRevision(read, sizeBytes) }
}
