import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
import { quorumOf } from '#etcd/quorum.ts'

/** The results of `etcdctl endpoint hashkv` on all voters, at one revision. */
export interface Hashes {
  revision: bigint
  /** One entry for each voter. */
  members: readonly MemberHash[]
}

/** A member's hash, or the reason why it has none. */
export type MemberHash = Hashed | { name: string; why: string }

interface Hashed {
  name: string
  hash: bigint
  compactRevision: bigint
  /**
   * The member has lost writes: it has applied the whole raft log, yet its revision is below one that another member
   * had reported earlier.
   */
  isBehind: boolean
}

/** The comparison of the keys and values of all voters. */
export interface Integrity {
  /**
   * `differs` means that a majority agrees and other members do not. `incomplete` means that no difference was found,
   * but not all voters could be compared.
   */
  verdict: 'equal' | 'differs' | 'no-majority' | 'incomplete'
  /** The revision at which the members have hashed their data. */
  revision: number
  /** The members that differ from the majority. */
  differing: string[]
  /** `notSeen` is the reason why a member has no hash that can be compared. */
  members: { name: string; hash: number | null; notSeen: string | null }[]
  message: string
  /** The steps of the repair, in this order. */
  next: string[]
}

/** Finds the members whose data differs from that of the majority. */
export function compareHashes({ revision, members }: Hashes): Integrity {
  const hashed = members.filter((each) => 'hash' in each)
  // Hashes are comparable only between members that have compacted at the same revision, so take the largest such
  // group. Add members that have lost writes: they differ anyway, which may be why they have missed the compaction.
  const [sameCompaction = []] = groups(hashed, ({ compactRevision }) => compactRevision)
  const compared = hashed.filter(
    (each) => sameCompaction.includes(each) || (each.isBehind && !sameCompaction[0]?.isBehind),
  )
  const byHash = groups(compared, ({ hash }) => hash)
  // If all hashes are equal, compare the revisions: a member that has applied entries twice has extra ones.
  const [agreeing = [], ...others] = byHash.length > 1 ? byHash : groups(compared, ({ isBehind }) => isBehind)
  const hasMajority = agreeing.length >= quorumOf(members.length)
  const differing = hasMajority ? others.flat().map(({ name }) => name) : []
  const listed = members.map((each) => {
    const { name } = each
    if ('why' in each) return { name, hash: null, notSeen: each.why }
    if (compared.includes(each)) return { name, hash: Number(each.hash), notSeen: null }
    return { name, hash: null, notSeen: `it has compacted at another revision, ${each.compactRevision}` }
  })
  const missing = listed.filter(({ hash }) => hash === null).map(({ name }) => name)
  const finding = others.length === 0 ? noDifference(missing) : hasMajority ? minority(differing) : noMajority(missing)
  return { ...finding, revision: Number(revision), differing, members: listed }
}

export function hasDifferences({ verdict }: Integrity): boolean {
  return verdict === 'differs' || verdict === 'no-majority'
}

/** The largest group comes first. */
function groups(members: readonly Hashed[], keyOf: (member: Hashed) => unknown): Hashed[][] {
  return [...Map.groupBy(members, keyOf).values()].toSorted((a, b) => b.length - a.length)
}

type Finding = Pick<Integrity, 'verdict' | 'message' | 'next'>

function noDifference(missing: readonly string[]): Finding {
  if (missing.length === 0) return { verdict: 'equal', message: 'all members have the same data', next: [] }
  const message = `the data of ${missing.join(', ')} could not be compared`
  return { verdict: 'incomplete', message, next: compareAgain(missing) }
}

/** Leaves `next` empty: `integrityOf` adds the steps of the repair. */
function minority(names: readonly string[]): Finding {
  return { verdict: 'differs', message: `the data of ${names.join(', ')} differs from that of the majority`, next: [] }
}

function noMajority(missing: readonly string[]): Finding {
  return {
    verdict: 'no-majority',
    message: 'the members have different data, and no majority agrees',
    next: [
      ...compareAgain(missing),
      `choose the member whose data to keep: see "If no majority agrees" in ${manual('docs/integrity.md')}`,
    ],
  }
}

function compareAgain(missing: readonly string[]): string[] {
  return missing.length === 0 ? [] : [`repair ${missing.join(', ')}, then compare again: ${suggest`status --deep`}`]
}
