import { isDeepStrictEqual } from 'node:util'

import type { PkiStore } from '#pki/store.ts'
import { storedState } from './stored.ts'
import type { FoundAuth } from './users/read.ts'

/**
 * Records what a restore on empty hosts can no longer read: whether authentication is on, and a revision of the users
 * that has each password which was set. Writes only if that is new.
 */
export async function noteAuthState(
  store: PkiStore | undefined,
  { isOn, clusterId, revision }: Pick<FoundAuth, 'isOn'> & Partial<Pick<FoundAuth, 'clusterId' | 'revision'>>,
): Promise<void> {
  if (store === undefined) return
  const before = storedState.read(store)
  const passwords =
    revision === undefined || before?.clusterId !== clusterId
      ? undefined
      : before?.passwords?.map((each) => (each.hash === '' ? each : { revision, ...each }))
  const after = { ...before, isOn, ...(passwords && { passwords }) }
  if (!isDeepStrictEqual(before, after)) await storedState.write(store, after)
}
