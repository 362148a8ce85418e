import { passwordsByUser } from '#login/password-history.ts'
import type { PkiStore } from '#pki/store.ts'
import { appliedAuth } from '#session/applied.ts'
import { storedState } from '../stored.ts'
import type { Passwords } from '../users/passwords.ts'
import type { UserSources } from './decide.ts'

/** Whether `pki/` says that the last cluster had authentication off. */
export async function isRecordedOff(store: PkiStore | undefined): Promise<boolean> {
  if (store === undefined) return false
  const state = storedState.read(store)
  if (state !== undefined) return state.isOn === false
  // Without `auth` in the inventory, no command records the setting.
  return (await appliedAuth(store)) === 'none'
}

/** Returns the users whose password in the data is known to be the present one. */
export function currentPasswords(
  store: PkiStore | undefined,
  { data, ended, wasOn }: UserSources,
  passwords: Passwords,
): Set<string> {
  const state = storedState.read(store)
  const wasNeverOn = wasOn === false && !data.isOn && state?.lastChange === undefined
  const [first] = [...(store?.records.closed ?? []), store?.records.formed]
  const isFirstCluster = first !== undefined && BigInt(`0x${first.clusterId}`).toString() === state?.clusterId
  const histories = passwordsByUser(store)
  const recorded = new Map(state?.passwords?.map((each) => [each.user, each]))
  const isCurrent = (user: string, hash: string): boolean => {
    const { kind = 'removed' } = passwords.get(user) ?? {}
    if (kind === 'removed') return false
    if (ended !== undefined) return ended.users.get(user)?.hash === hash
    const history = histories.get(user) ?? []
    const set = recorded.get(user)
    // Without authentication, a password that was changed by hand has never protected anything.
    if (wasNeverOn && history.length < 2) return true
    // `pki/` knows nothing of a password that is set with etcdctl.
    if (kind === 'keep' || kind === 'none') return false
    if (set?.revision === undefined || data.revision < set.revision) return false
    // Each cluster counts its own revisions, so the data of an earlier one may have a higher one and an older password.
    return isFirstCluster && (history.at(-1)?.hash ?? set.hash) === set.hash
  }
  return new Set([...data.users].flatMap(([user, { hash }]) => (isCurrent(user, hash) ? [user] : [])))
}
