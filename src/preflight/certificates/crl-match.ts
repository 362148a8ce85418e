import { layoutOf } from '#deployed/layout.ts'
import type { Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { revocationListOn } from '#observe/revocation-list.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { isUsersClient } from '#pki/own-client.ts'
import { crlSignedBy } from '#pki/revocation/crl.ts'
import type { Crl } from '#pki/revocation/read-crl.ts'
import type { Revocation } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { adminRevocationOn, wrongPkiRefusal, revokedAdminText } from './pki-match.ts'

/**
 * `pki/` is the controller's directory with the CA and all issued and revoked certificates (`store`); each
 * administrator has a copy. Refuses a copy from before a revocation: its CRL would let revoked clients connect again.
 */
export async function checkCrlMatch(
  cluster: Cluster,
  observed: ObservedState,
  store: PkiStore | undefined,
): Promise<Problem[]> {
  if (store === undefined || cluster.tls.mode === 'off') return []
  const revoked = new Set(store.revoked.map(({ serial }) => serial))
  const problems = reachedHosts(observed).map(async ([host, hostState]) => {
    const crl = revocationListOn(hostState, layoutOf(cluster).clientCrl)
    const first = crl?.revoked.find(({ serial }) => !revoked.has(serial))
    if (crl === undefined || first === undefined || !(await isFromOurPki(store, crl))) return []
    const admin = adminRevocationOn(cluster, hostState, store)
    const why = admin === undefined ? 'it lacks a revocation that this host has' : revokedAdminText(admin)
    return wrongPkiRefusal(
      cluster,
      host,
      { code: 'pki-outdated', message: `${store.folder} is an older copy: ${why}` },
      `the copy that revoked serial ${(admin ?? first).serial}`,
    )
  })
  return (await Promise.all(problems)).flat()
}

/** The revocations that hosts have from a later copy of `pki/`. */
export async function lackedRevocations(
  cluster: Cluster,
  observed: ObservedState,
  store: PkiStore,
): Promise<Revocation[]> {
  const lists = reachedHosts(observed).flatMap(
    ([, hostState]) => revocationListOn(hostState, layoutOf(cluster).clientCrl) ?? [],
  )
  const lacking = lists.filter(({ revoked }) => revoked.some(({ serial }) => !store.isRevoked(serial)))
  const areSignedByUs = await Promise.all(lacking.map((crl) => isSignedByUs(store, crl)))
  // During a rotation, a CA that this pki/ lacks may have signed the list. From such a list, count only the revocations
  // of clients that this pki/ knows.
  const isClient = ({ serial }: Revocation): boolean =>
    store.issued.some((leaf) => isUsersClient(leaf) && leaf.serial === serial)
  return lacking.flatMap(({ revoked }, index) => (areSignedByUs[index] === true ? revoked : revoked.filter(isClient)))
}

/**
 * Whether a copy of this `pki/` has written the list, rather than an operator with another CA. Normally the signature
 * shows that. But a copy that lacks the CA's key signs with a throwaway key, so a list that newly revokes one of our
 * certificates counts too.
 */
async function isFromOurPki(store: PkiStore, crl: Crl): Promise<boolean> {
  const issued = new Set(store.issued.map(({ serial }) => serial))
  return crl.revoked.some(({ serial }) => issued.has(serial) && !store.isRevoked(serial)) || isSignedByUs(store, crl)
}

async function isSignedByUs(store: PkiStore, { der }: Crl): Promise<boolean> {
  const signed = await Promise.all(store.authorities.map(({ certificate }) => crlSignedBy(der, certificate)))
  return signed.includes(true)
}
