import { setImmediate as nextTurn } from 'node:timers/promises'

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

/**
 * Lists the keys whose values differ, in key order. A spool is a local copy of the keys at one revision. A Kubernetes
 * object, a key below `root`, counts as deleted once it has a `deletionTimestamp`.
 */
export async function* differences(
  before: KeySpool,
  after: KeySpool,
  root = defaultEtcdPrefix,
): AsyncGenerator<KeyDifference> {
  const pastKeys = before.index.keys
  const presentKeys = after.index.keys
  const names = [...pastKeys.keys(), ...[...presentKeys.keys()].filter((name) => !pastKeys.has(name))].toSorted()
  for (const [index, name] of names.entries()) {
    // Yield to the event loop, which signals and SSH keep-alives need.
    if (index % 1000 === 999) await nextTurn()
    const past = pastKeys.get(name)
    const present = presentKeys.get(name)
    if (past && past.sizeBytes === present?.sizeBytes && before.value(past).equals(after.value(present))) continue
    const key = Buffer.from(name, 'latin1')
    const kind =
      past === undefined
        ? 'created'
        : present === undefined || isMarkedSince(root, key, before, after)
          ? 'deleted'
          : 'changed'
    const hasLease = past?.hasLease === true || present?.hasLease === true
    yield { kind, key, past, present, hasLease }
  }
}
