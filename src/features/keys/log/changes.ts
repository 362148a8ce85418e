import type { KeyEvent } from '#etcd/kv/model.ts'
import { changeKinds, type ChangeKind } from '../compare.ts'

/**
 * A row of `keys log`: the keys that had the same kind of change in the revisions `from` to `to`. That is one revision,
 * or a burst: many nearby revisions that change similar keys, and so most likely have one cause.
 */
export interface KeyChange {
  kind: ChangeKind
  from: number
  to: number
  count: number
  /** The beginning that all its keys have, in Latin-1. For one key, the key itself. */
  common: string
  /** It marks a namespace of Kubernetes for deletion. */
  isMark?: true
  /** A client writes such keys all the time, or they expire by themselves. */
  isHeartbeat?: boolean
}

/** From this number of keys on, a change is large. */
export const minKeysOfLargeChange = 10

/**
 * Summarizes the events by revision and kind, without their values. Adds to `changes`, which has the summary of all
 * earlier events, and returns it.
 */
export function changesIn(
  events: readonly KeyEvent[],
  isHeartbeatEvent: (event: KeyEvent) => boolean = () => false,
  changes: KeyChange[] = [],
): KeyChange[] {
  for (const event of events) {
    const { type, version, modRevision, key } = event
    const kind = type === 'delete' ? 'deleted' : version === 1 ? 'created' : 'changed'
    const name = key.toString('latin1')
    const isHeartbeat = isHeartbeatEvent(event)
    // A revision has at most one change of each kind.
    const change = changes.slice(-changeKinds.length).find((each) => each.from === modRevision && each.kind === kind)
    if (change === undefined)
      changes.push({ kind, from: modRevision, to: modRevision, count: 1, common: name, isHeartbeat })
    else {
      change.count++
      change.common = commonOf(change.common, name)
      change.isHeartbeat &&= isHeartbeat
    }
  }
  return changes
}

/**
 * Joins the revisions of a burst, because programs such as Kubernetes delete 1,000 keys in 1,000 revisions, between the
 * writes of other clients. Only bursts of many keys are joined. Input and result are sorted by revision. `prefixBytes`
 * is the length of the prefix that the user has searched.
 */
export function withBursts(changes: readonly KeyChange[], prefixBytes: number): KeyChange[] {
  const largeCounts = new Map<string, number>()
  const groups = Map.groupBy(changes, ({ kind, count, common, isHeartbeat }) => {
    const topic = topicOf(common, prefixBytes)
    const isDeletion = kind === 'deleted'
    const isLarge = count >= minKeysOfLargeChange
    // A large deletion ends a burst of writes, and the other way round. So the key of a group includes the number of
    // large changes of the opposite kind so far.
    const sameKind = `${isDeletion} ${topic}`
    const oppositeKind = `${!isDeletion} ${topic}`
    if (isLarge && isHeartbeat !== true) largeCounts.set(sameKind, (largeCounts.get(sameKind) ?? 0) + 1)
    return [kind, isLarge, isHeartbeat, largeCounts.get(oppositeKind), topic].join(' ')
  })
  return [...groups.values()]
    .flatMap((group) => splitAtGaps(group, maxGapInBurst))
    .flatMap((run) => splitOffStrays(run))
    .flatMap(mergedIfLarge)
    .toSorted((a, b) => a.from - b.from)
}

/** Counts all but the last change of a key as heartbeats, if the key has changed many times. */
export function withRepeats(changes: readonly KeyChange[]): KeyChange[] {
  const isUpdate = ({ kind, count }: KeyChange): boolean => kind === 'changed' && count === 1
  const updates = Map.groupBy(changes.filter(isUpdate), ({ common }) => common)
  return changes.map((change) => {
    const keyUpdates = isUpdate(change) ? (updates.get(change.common) ?? []) : []
    return keyUpdates.length >= minKeysOfLargeChange && keyUpdates.at(-1) !== change
      ? { ...change, isHeartbeat: true }
      : change
  })
}

/**
 * Selects the changes to list: the `limit` largest of the large ones and the `limit` newest of the small ones, sorted
 * by revision. Deletions are preferred, and heartbeats come last.
 */
export function mostTelling<T extends Pick<KeyChange, 'from' | 'count' | 'kind' | 'isHeartbeat'>>(
  changes: readonly T[],
  limit: number,
): T[] {
  const rank = ({ kind, isHeartbeat }: T): number => (isHeartbeat === true ? 0 : kind === 'deleted' ? 2 : 1)
  const large = changes.filter(({ count }) => count >= minKeysOfLargeChange)
  const small = changes.filter(({ count }) => count < minKeysOfLargeChange)
  return [
    ...large.toSorted((a, b) => rank(a) - rank(b) || a.count - b.count).slice(-limit),
    ...small.toSorted((a, b) => rank(a) - rank(b)).slice(-limit),
  ].toSorted((a, b) => a.from - b.from)
}

/** More revisions than this separate two bursts. */
export const maxGapInBurst = 100

/**
 * The directory that the keys of one burst share: the first two parts of the path, such as `/registry/pods/`, or the
 * first part below a longer prefix.
 */
export function topicOf(name: string, prefixBytes: number): string {
  const second = name.indexOf('/', name.indexOf('/', 1) + 1)
  const end = second === -1 ? -1 : name.indexOf('/', Math.max(second, prefixBytes))
  return name.slice(0, (end === -1 ? name.lastIndexOf('/') : end) + 1)
}

/** Begins a new run at each change for which `isBreak` holds. */
export function splitAt(
  changes: readonly KeyChange[],
  isBreak: (previous: KeyChange, next: KeyChange) => boolean,
): KeyChange[][] {
  const runs: KeyChange[][] = []
  for (const [index, change] of changes.entries()) {
    const previous = changes[index - 1]
    if (previous === undefined || isBreak(previous, change)) runs.push([])
    runs.at(-1)?.push(change)
  }
  return runs
}

function splitAtGaps(changes: readonly KeyChange[], maxGap: number): KeyChange[][] {
  return splitAt(changes, (previous, next) => next.from - previous.to > maxGap)
}

/**
 * Splits off isolated changes at both ends of a burst: those whose gap to it is over four times the median. Otherwise,
 * a restore of the burst would undo them too.
 */
function splitOffStrays(run: readonly KeyChange[]): KeyChange[][] {
  const gaps = run.slice(1).map(({ from }, index) => from - (run[index]?.to ?? 0))
  // A few changes have no typical gap to compare with, so group only consecutive revisions.
  if (run.length < minKeysOfLargeChange) return splitAtGaps(run, 1)
  const medianGap = gaps.toSorted((a, b) => a - b)[gaps.length >> 1] ?? 1
  const isUsual = (gap: number): boolean => gap <= 4 * medianGap
  const first = gaps.findIndex(isUsual)
  // Gap N lies between the changes N and N + 1, and the end of a slice is exclusive.
  const end = gaps.findLastIndex(isUsual) + 2
  const alone = (change: KeyChange): KeyChange[] => [change]
  return [...run.slice(0, first).map(alone), run.slice(first, end), ...run.slice(end).map(alone)]
}

function mergedIfLarge(run: readonly KeyChange[]): readonly KeyChange[] {
  const [first] = run
  // A key that is written again and again counts once.
  const single = new Set(run.filter(({ count }) => count === 1).map(({ common }) => common))
  const count = run.reduce((sum, change) => sum + (change.count === 1 ? 0 : change.count), single.size)
  return first === undefined || count < minKeysOfLargeChange ? run : [{ ...mergedChange(first, run), count }]
}

/** Merges the changes of `run` into one. `first` is its first element. */
export function mergedChange(first: KeyChange, run: readonly KeyChange[]): KeyChange {
  const common = run.reduce((text, change) => commonOf(text, change.common), first.common)
  return { ...first, to: run.at(-1)?.to ?? first.to, count: run.reduce((sum, { count }) => sum + count, 0), common }
}

function commonOf(one: string, other: string): string {
  if (other.startsWith(one)) return one
  let length = 0
  while (one[length] === other[length]) length++
  return one.slice(0, length)
}
