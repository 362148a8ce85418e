import type { KeyEvent } from '#etcd/kv/model.ts'
import type { ChangeKind } from '../compare.ts'

/** The keys that had the same kind of change in one revision, or in a burst of revisions. */
export interface Change {
  kind: ChangeKind
  from: number
  to: number
  count: number
  /** The beginning that all its keys have, in Latin-1. For one key, the key itself. */
  common: string
  /** It marks a namespace of Kubernetes for deletion. */
  isMark?: true
}

/** From this number of keys on, a change is large. */
export const largeKeys = 10

/** Sums up whole revisions, and keeps nothing of their values. */
export function changesIn(events: readonly KeyEvent[]): Change[] {
  const changes = new Map<string, Change>()
  for (const { type, version, modRevision, key } of events) {
    const kind = type === 'delete' ? 'deleted' : version === 1 ? 'created' : 'changed'
    const [id, name] = [`${modRevision} ${kind}`, key.toString('latin1')]
    const { count = 0, common = name } = changes.get(id) ?? {}
    changes.set(id, { kind, from: modRevision, to: modRevision, count: count + 1, common: commonOf(common, name) })
  }
  return [...changes.values()]
}

/**
 * Joins the revisions of a burst, because programs such as Kubernetes delete 1,000 keys in 1,000 revisions, between the
 * writes of other clients. Only bursts of many keys are joined. Both lists are in the order of the revisions.
 */
export function withBursts(changes: readonly Change[], prefixBytes: number): Change[] {
  const larges = new Map<string, number>()
  const groups = Map.groupBy(changes, ({ kind, count, common }) => {
    const [topic, isDeletion, isLarge] = [topicOf(common, prefixBytes), kind === 'deleted', count >= largeKeys]
    // A large deletion ends a burst of writes, and the other way round.
    const [own, opposite] = [`${isDeletion} ${topic}`, `${!isDeletion} ${topic}`]
    if (isLarge) larges.set(own, (larges.get(own) ?? 0) + 1)
    return [kind, isLarge, larges.get(opposite), topic].join(' ')
  })
  return [...groups.values()]
    .flatMap((group) => splitAtGaps(group, mostGap))
    .flatMap((run) => splitOffStrays(run))
    .flatMap(joined)
    .toSorted((a, b) => a.from - b.from)
}

/**
 * The largest of the large changes and the newest of the small ones, in the order of the revisions. Deletions count
 * most.
 */
export function mostTelling(changes: readonly Change[], limit: number): Change[] {
  const large = changes.filter(({ count }) => count >= largeKeys)
  const isDeletion = ({ kind }: Change): number => Number(kind === 'deleted')
  return [
    ...large.toSorted((a, b) => isDeletion(a) - isDeletion(b) || a.count - b.count).slice(-limit),
    ...changes.filter(({ count }) => count < largeKeys).slice(-limit),
  ].toSorted((a, b) => a.from - b.from)
}

const mostGap = 100

/** The first two parts of a path, such as `/registry/pods/`, or the first part below a longer prefix. */
function topicOf(name: string, prefixBytes: number): string {
  const second = name.indexOf('/', name.indexOf('/', 1) + 1)
  const end = second === -1 ? -1 : name.indexOf('/', Math.max(second, prefixBytes))
  return name.slice(0, (end === -1 ? name.lastIndexOf('/') : end) + 1)
}

function splitAtGaps(changes: readonly Change[], most: number): Change[][] {
  const runs: Change[][] = []
  for (const change of changes) {
    const run = runs.at(-1)
    if (run !== undefined && change.from - (run.at(-1)?.to ?? 0) <= most) run.push(change)
    else runs.push([change])
  }
  return runs
}

/** A change shortly before a burst is no part of it: the revision before the burst would be too early. */
function splitOffStrays(run: readonly Change[]): Change[][] {
  const gaps = run.slice(1).map(({ from }, index) => from - (run[index]?.to ?? 0))
  // A few changes have no typical gap to compare with, so group only consecutive revisions.
  if (run.length < largeKeys) return splitAtGaps(run, 1)
  const usual = gaps.toSorted((a, b) => a - b)[gaps.length >> 1] ?? 1
  const strays = gaps.findIndex((gap) => gap <= 4 * usual)
  return [...run.slice(0, strays).map((change) => [change]), run.slice(strays)]
}

function joined(run: readonly Change[]): readonly Change[] {
  const [first] = run
  // A key that is written again and again counts once.
  const single = new Set(run.filter(({ count }) => count === 1).map(({ common }) => common))
  const count = run.reduce((sum, change) => sum + (change.count === 1 ? 0 : change.count), single.size)
  if (first === undefined || count < largeKeys) return run
  const common = run.reduce((text, change) => commonOf(text, change.common), first.common)
  return [{ ...first, to: run.at(-1)?.to ?? first.to, count, common }]
}

function commonOf(one: string, other: string): string {
  if (other.startsWith(one)) return one
  let length = 0
  while (one[length] === other[length]) length++
  return one.slice(0, length)
}
