import type { ReadBytes } from '#etcd/snapshot/bbolt-bytes.ts'
import { readMeta } from '#etcd/snapshot/bbolt-meta.ts'
import { BboltDatabase } from '#etcd/snapshot/bbolt.ts'
import { bucketsOf } from '#etcd/snapshot/snapshot-contents.ts'

/** The IDs of a snapshot's members, in hex. A snapshot has no cluster ID, so only they show where it came from. */
export function memberIdsIn(read: ReadBytes, sizeBytes: number): string[] {
  const database = new BboltDatabase(read, readMeta(read, sizeBytes))
  const members = bucketsOf(database).find(({ name }) => name === 'members')
  const ids: string[] = []
  if (members !== undefined) database.each(members.bucket, ({ key }) => void ids.push(key.toString('latin1')))
  return ids
}

/** Whether two member lists have no ID in common. False if either list is unknown, and so empty. */
export function shareNoMember(saved: readonly string[], present: readonly string[]): boolean {
  return saved.length > 0 && present.length > 0 && !present.some((id) => saved.includes(id))
}
