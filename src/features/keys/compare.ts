import { setImmediate as nextTurn } from 'node:timers/promises'

import { NumberMap } from '#etcd/kv/number-map.ts'
import type { KeySpool, SpooledKey } from '#etcd/kv/spool.ts'
import { defaultEtcdPrefix } from './kubernetes/layout.ts'
import { isMarkedSince } from './kubernetes/marks.ts'

/** What has happened to a key. */
export type ChangeKind = 'deleted' | 'changed' | 'created'
export const changeKinds: readonly ChangeKind[] = ['deleted', 'changed', 'created']

/** A key that differs between a past state and the present. It is undefined in a state that lacks it. */
export interface KeyDifference {
  kind: ChangeKind
  key: Buffer
  past: SpooledKey | undefined
  present: SpooledKey | undefined
  /** The key had or has a lease. */
  hasLease: boolean
}

export interface Comparison {
  /** `leased` counts the deleted, changed and created keys that had or have a lease. */
  counts: Record<ChangeKind | 'unchanged' | 'leased', number>
  /** Lists the keys whose values differ, in key order. */
  differences: () => AsyncGenerator<KeyDifference>
}

/**
 * Compares two spools of one command. A spool is a local copy of the keys at one revision. A Kubernetes object, a key
 * below `root`, counts as deleted once it has a `deletionTimestamp`.
 */
export async function compareSpools(before: KeySpool, after: KeySpool, root = defaultEtcdPrefix): Promise<Comparison> {
  const { ids } = before
  if (after.ids !== ids) throw new TypeError('the spools do not share their keys')
  const counts = { deleted: 0, changed: 0, created: 0, unchanged: 0, leased: 0 }
  // For each key that differs, the index of its kind in `changeKinds`.
  const kinds = new NumberMap()
  for (let id = 0; id < ids.size; id++) {
    // Yield to the event loop, which signals and SSH keep-alives need.
    if (id % 1000 === 999) await nextTurn()
    const past = before.byId(id)
    const present = after.byId(id)
    if (past === undefined && present === undefined) continue
    if (past && past.sizeBytes === present?.sizeBytes && before.value(past).equals(after.value(present))) {
      counts.unchanged++
      continue
    }
    const kind =
      past === undefined
        ? 'created'
        : present === undefined || isMarkedSince(root, ids.key(id), before, after)
          ? 'deleted'
          : 'changed'
    kinds.set(id, changeKinds.indexOf(kind))
    counts[kind]++
    if (hasLease(past, present)) counts.leased++
  }
  async function* differences(): AsyncGenerator<KeyDifference> {
    let count = 0
    // An array that grows, or a sorted copy, would take several times the memory.
    const unsorted = kinds.keys()
    const differing = Array.from({ length: kinds.size }, (): number => unsorted.next().value ?? 0)
    // oxlint-disable-next-line unicorn/no-array-sort -- see above
    for (const id of differing.sort((a, b) => ids.compare(a, b))) {
      if (count++ % 1000 === 0) await nextTurn()
      const past = before.byId(id)
      const present = after.byId(id)
      const kind = changeKinds[kinds.get(id) ?? 0] ?? 'changed'
      yield { kind, key: ids.key(id), past, present, hasLease: hasLease(past, present) }
    }
  }
  return { counts, differences }
}

function hasLease(past: SpooledKey | undefined, present: SpooledKey | undefined): boolean {
  return past?.hasLease === true || present?.hasLease === true
}
