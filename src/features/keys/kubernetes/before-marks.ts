import pLimit from 'p-limit'

import { refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { failedWith } from '#etcd/kv/errors.ts'
import type { KeySpool } from '#etcd/kv/spool.ts'
import { atRevision, findPast, pastSourceText, type Past } from '#features/past/api.ts'
import { firstOf, type KeySearch } from '../selection.ts'
import { readItems, itemText, type Item } from './items.ts'
import { isRoutine, withDependents } from './links.ts'
import { isMarked, markedObject, storedObject } from './stored.ts'

/**
 * The last state of a Kubernetes object before it was marked for deletion, which means that it got a
 * `deletionTimestamp`.
 */
interface Unmarked {
  value: Buffer
  modRevision: number
  /** The revision of the mark. */
  mark: number
}

/**
 * Kubernetes would at once finish deleting an object that is restored with its mark. So this rewinds the marked objects
 * in `past.spool`, the keys to restore, to their state before the mark. It also adds their dependents that had been
 * deleted by then. Returns cautions for the user.
 */
export async function rewindMarks(search: KeySearch, past: Past): Promise<string[]> {
  const { root, namespace, range } = search
  const marked = (await readItems(root, past.spool, markedObject)).filter(
    // Leave alone what controllers delete routinely, and Helm's Secret of a release that was uninstalled with
    // --keep-history.
    (item) => !isRoutine(item) && item.object?.releaseStatus !== 'uninstalled',
  )
  const rewound = new Map<Item, Unmarked>()
  await pLimit(8).map(marked, async (item) => {
    const unmarked = unmarkedInSpool(past.spool, item) ?? (await readUnmarkedFromHistory(search, past, item))
    if (unmarked !== undefined) rewound.set(item, unmarked)
  })
  // The object that the user has named, with `--exact` (a range without an end) or `--namespace`.
  const namedObject = marked.find(
    ({ resource, name }) => range.end === undefined || (resource === 'namespaces' && name === namespace),
  )
  if (namedObject !== undefined && !rewound.has(namedObject))
    rewound.set(namedObject, await readUnmarkedFromArchive(search, past, namedObject))
  await addDependents(search, past, rewound)
  for (const [{ key }, { value, modRevision }] of rewound) past.spool.put({ key, value, modRevision, lease: 0n })
  const list = (items: readonly Item[]): string => firstOf(items.map(itemText), 5).join(', ')
  const stillMarked = marked.filter((item) => !rewound.has(item) && item.object?.markedMs !== undefined)
  return [
    rewound.size > 0 &&
      `already marked for deletion at this moment, so restored as before the mark: ${list(marked.filter((item) => rewound.has(item)))}`,
    namedObject !== undefined &&
      range.end === undefined &&
      `to bring back all that was deleted with it: ${suggest`keys log ${search.args}`}`,
    stillMarked.length > 0 &&
      `already marked for deletion at this moment, and only an earlier one has the state before: ${list(stillMarked)}`,
  ].filter((line) => line !== false)
}

/** Adds to `past` what was deleted because of the rewound objects, from the revision before the first mark. */
async function addDependents(search: KeySearch, past: Past, rewound: ReadonlyMap<Item, Unmarked>): Promise<void> {
  if (rewound.size === 0 || search.range.end === undefined) return
  const revision = [...rewound.values()].reduce((least, { mark }) => Math.min(least, mark), Infinity) - 1
  const earlier = await readFromSameSource(search, past, revision)
  if (earlier === undefined) return
  const items = await readItems(search.root, earlier.spool)
  const uids = new Set([...rewound.keys()].map(({ object }) => object?.uid))
  const causes = items.filter(({ object }) => uids.has(object?.uid))
  for (const { key, object } of withDependents(causes, items, (item) => uids.has(item.object?.uid))) {
    const spooled = earlier.spool.get(key)
    // Add the dependents that are gone. Also overwrite encrypted ones (no `object`), because their mark cannot be seen.
    if (spooled !== undefined && (object === undefined || past.spool.get(key) === undefined))
      past.spool.put({ key, value: earlier.spool.value(spooled), modRevision: spooled.modRevision, lease: 0n })
  }
}

/** Reads another revision from the file or backup that the user has named, or else from any source. */
async function readFromSameSource(search: KeySearch, { source }: Past, revision: number): Promise<Past | undefined> {
  if (source.kind !== 'file' || source.name === null) return atRevision(search, revision)
  // The first read of this file has checked its hash, or the user has turned that check off.
  return findPast(search, { kind: 'from', from: source.name, revision, skipHashCheck: true })
}

/** Looks for the state before the mark among the earlier values that the spool has from a snapshot or the journal. */
function unmarkedInSpool(spool: KeySpool, { key, object }: Item): Unmarked | undefined {
  // The revision of the oldest marked value so far. If no value is marked, the result has Infinity, so that it never
  // counts as the first mark.
  let mark = 0
  for (const version of spool.versions(key).toReversed()) {
    const value = spool.value(version)
    const earlier = storedObject(value)
    if (earlier?.uid !== object?.uid) return undefined
    if (!isMarked(earlier)) return { value, modRevision: version.modRevision, mark: mark || Infinity }
    mark = version.modRevision
  }
  return undefined
}

/** Steps back through the key's values in etcd's history, until one has no mark. */
async function readUnmarkedFromHistory(
  { member }: KeySearch,
  { spool, source }: Past,
  item: Item,
): Promise<Unmarked | undefined> {
  // A file may come from another cluster, so its revisions mean nothing in this member's history.
  if (source.kind === 'file') return undefined
  let mark = spool.versions(item.key)[0]?.modRevision ?? 0
  try {
    for (let reads = 0; reads < 1000 && mark > 1 && mark <= member.revision; reads++) {
      const [earlier] = (await member.kv.range({ key: item.key }, { revision: mark - 1 })).kvs
      const object = earlier && storedObject(earlier.value)
      if (earlier === undefined || object?.uid !== item.object?.uid) break
      if (!isMarked(object)) return { ...earlier, mark }
      mark = earlier.modRevision
    }
  } catch (error) {
    if (!failedWith(error, 'compacted')) throw error
  }
  return undefined
}

/**
 * Looks for the state before the mark in older data. That may read a whole backup, so use it only for the object that
 * the user has named.
 */
async function readUnmarkedFromArchive(search: KeySearch, past: Past, item: Item): Promise<Unmarked> {
  const oldest = past.spool.versions(item.key)[0]?.modRevision ?? 0
  const earlier = past.source.kind === 'file' || oldest < 2 ? undefined : await atRevision(search, oldest - 1)
  const unmarked = earlier && unmarkedInSpool(earlier.spool, item)
  if (unmarked !== undefined) return { ...unmarked, mark: Math.min(unmarked.mark, oldest) }
  throw refusedError({
    code: item.resource === 'namespaces' ? 'namespace-terminating' : 'moment-not-restorable',
    message: `the deletion of the ${itemText(item)} had already begun at ${pastSourceText(past.source)}, and its state before the mark is not kept there`,
    next: `choose an earlier moment, or an earlier backup with --from: ${suggest`backup list`}`,
  })
}
