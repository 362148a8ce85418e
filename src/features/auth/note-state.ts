import { isDeepStrictEqual } from 'node:util'

import type { PkiStore } from '#pki/store.ts'
import { storedState } from './stored.ts'
import type { CurrentAuth } from './users/read.ts'

/**
 * Records facts that a restore on empty hosts can no longer read from etcd: whether authentication is on, and for each
 * password that was set, an auth revision that has it. Writes only after a change.
 */
export async function noteAuthState(
  store: PkiStore | undefined,
  { isOn, clusterId, revision }: Pick<CurrentAuth, 'isOn'> & Partial<Pick<CurrentAuth, 'clusterId' | 'revision'>>,
): Promise<void> {
  if (store === undefined) return
  const before = storedState.read(store)
  // An empty hash marks a password that is being changed. The others get this revision, unless they have one.
  const passwords =
    revision === undefined || before?.clusterId !== clusterId
      ? undefined
      : before?.passwords?.map((each) => (each.hash === '' ? each : { revision, ...each }))
  const after = { ...before, isOn, ...(passwords && { passwords }) }
  if (!isDeepStrictEqual(before, after)) await storedState.write(store, after)
}
