import type { PkiStore } from '#pki/store.ts'
import { storedState } from '../stored.ts'

/** Records that these users have just lost their password, or were deleted. */
export async function noteInvalidatedLogins(store: PkiStore | undefined, users: readonly string[]): Promise<void> {
  if (store === undefined || users.length === 0) return
  const endedAtMs = new Map([...invalidatedLogins(store), ...users.map((user) => [user, Date.now()] as const)])
  const entries = [...endedAtMs].map(([user, atMs]) => ({ user, at: new Date(atMs).toISOString() }))
  await storedState.write(store, { ...storedState.read(store), endedLogins: entries })
}

/** The users whose password a command has changed, or whom it has deleted, within the last day, with the time. */
export function invalidatedLogins(store: PkiStore | undefined): Map<string, number> {
  const all = (storedState.read(store)?.endedLogins ?? []).map(({ user, at }) => [user, Date.parse(at)] as const)
  return new Map(all.filter(([, atMs]) => Date.now() - atMs < dayMs))
}

const dayMs = 86_400_000
