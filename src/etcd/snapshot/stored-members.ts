import { parseStoredMember, type MemberEntry } from '../etcdctl-output.ts'
import { BrokenDatabase, type ReadBytes } from './bbolt-bytes.ts'
import { readMeta } from './bbolt-meta.ts'
import { BboltDatabase } from './bbolt.ts'
import { joinPieces } from './changes.ts'
import { bucketsOf } from './snapshot-contents.ts'

export interface StoredMembers {
  members: MemberEntry[]
  /** The IDs of removed members. */
  removed: string[]
  /** The last entry of the raft log that this database has applied. */
  index: bigint
}

/** Reads only a few pages. Throws `BrokenDatabase`. */
export function storedMembers(read: ReadBytes, sizeBytes: number): StoredMembers {
  const database = new BboltDatabase(read, readMeta(read, sizeBytes))
  const stored: StoredMembers = { members: [], removed: [], index: 0n }
  const buckets = bucketsOf(database).filter(({ name }) => ['members', 'members_removed', 'meta'].includes(name))
  for (const { name, bucket } of buckets)
    database.each(bucket, ({ key, sizeBytes: size, value }) => {
      if (key.toString() === 'consistent_index' && size === 8) stored.index = joinPieces(size, value).readBigUInt64BE()
      if (name === 'members_removed') stored.removed.push(key.toString())
      if (name !== 'members') return
      const member = size > 65_536 ? undefined : parseStoredMember(joinPieces(size, value).toString())
      if (member === undefined || stored.members.length >= 1000) throw new BrokenDatabase('its member list is damaged')
      stored.members.push(member)
    })
  return stored
}
