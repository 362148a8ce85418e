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

/**
 * A snapshot may hold a password that was replaced later, and a restore must not bring it back. Returns the users whose
 * password in the restored `data` is known to be the latest one. `wasOn` tells whether the cluster had authentication
 * on before the restore, and `passwords` has those of the inventory.
 */
export function currentPasswords(
  store: PkiStore | undefined,
  { data, ended, wasOn }: UserSources,
  passwords: Passwords,
): Set<string> {
  const state = storedState.read(store)
  const wasNeverOn = wasOn === false && !data.isOn && state?.lastChange === undefined
  // `closed` lists the removed clusters, and `formed` is the current one. Their IDs are in hex, not decimal.
  const [first] = [...(store?.records.closed ?? []), store?.records.formed]
  const isFirstCluster = first !== undefined && BigInt(`0x${first.clusterId}`).toString() === state?.clusterId
  const histories = passwordsByUser(store)
  const recorded = new Map(state?.passwords?.map((each) => [each.user, each]))
  const isCurrent = (user: string, hash: string): boolean => {
    const { kind = 'removed' } = passwords.get(user) ?? {}
    // The inventory no longer has this user, or its password.
    if (kind === 'removed') return false
    // `ended` has the users in the data that `down` has left on the hosts, which show the last passwords.
    if (ended !== undefined) return ended.users.get(user)?.hash === hash
    const history = histories.get(user) ?? []
    const lastSet = recorded.get(user)
    // If authentication was never on, the stored password is safe to keep: a change by hand has never protected
    // anything.
    if (wasNeverOn && history.length < 2) return true
    // The inventory does not manage this password. It may have been set with etcdctl, of which `pki/` knows nothing.
    if (kind === 'keep' || kind === 'none') return false
    // The data must be at least as new as the auth revision at which the password was last set.
    if (lastSet?.revision === undefined || data.revision < lastSet.revision) return false
    // Trust revisions only in the first cluster. Each cluster counts its own, so the data of an earlier one may have a
    // higher revision with an older password.
    return isFirstCluster && (history.at(-1)?.hash ?? lastSet.hash) === lastSet.hash
  }
  return new Set([...data.users].flatMap(([user, { hash }]) => (isCurrent(user, hash) ? [user] : [])))
}
