import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { issueTimes } from '#desired/issue-times.ts'
import { takeTokenKey } from '#features/auth/api.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { KeyPair } from '#pki/ca.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import type { PkiStore } from '#pki/store.ts'
import type { HostsPki } from '#pki/takeback/rebuild.ts'
import type { Session } from '#session/session.ts'
import { readKeyFiles } from '../key-files.ts'
import { bootstrapOnHosts, type HostKeys } from './hosts-pki.ts'
import { refuseOtherPki } from './obstacles.ts'

/** What the controller's lost directory `pki/` is rebuilt from. */
export interface Sources {
  observed: ObservedState
  /** The private keys that were read on the hosts. */
  keys: HostKeys
  /** The CAs whose keys the user has named. */
  given: readonly KeyPair[]
}

export async function readKeysOnHosts(session: Session, observed: ObservedState): Promise<HostKeys> {
  const { serverKey, peerKey, adminKey, tokenKey } = layoutOf(session.cluster)
  const paths = [serverKey, peerKey, adminKey, tokenKey]
  const read = reachedHosts(observed).map(async ([host]) => {
    const keys = await readKeyFiles(session, host, paths)
    return [host, new Map(paths.map((path, index) => [path, keys[index]]))] as const
  })
  return new Map(await Promise.all(read))
}

/**
 * Writes `pki/` from what the hosts have. `addsCa` creates a new CA, for a cluster whose CA key is lost. `at` is the
 * time of the rebuild, which the hosts record too.
 */
export async function rebuild(
  session: Session,
  hosts: HostsPki,
  { addsCa, at, ...sources }: Sources & { addsCa: boolean; at: string },
): Promise<void> {
  const { cluster, state, emit } = session
  const { key, subject, caYears: years, leafDays } = cluster.tls
  const newCaOptions = { key, subject, years, notBefore: issueTimes(sources.observed, Date.now(), leafDays).notBefore }
  const times = crlTimes(cluster, new Date())
  const clients = Object.keys(cluster.tls.clients)
  await state.rebuildPki({ hosts, given: sources.given, clients, newCa: newCaOptions, addsCa, at, crlTimes: times })
  const store = await rebuiltStore(session)
  await restoreTokenKey(session, store, sources)
  if (store.canSignCrl) await store.renewCrl(times)
  emit({
    type: 'note',
    message: `${store.folder} has the certificates and revocations of the hosts`,
    stateChanged: true,
  })
  // These are clients that the lost `pki/` may have revoked.
  if (store.withheld.length > 0)
    emit({
      type: 'warning',
      message: `these clients may be revoked, so they get no certificate and no delivery: ${store.withheld.join(', ')}`,
      next: [`for each client that may connect: ${suggest`certs issue NAME`}`],
    })
}

/** Copies the key with which the members sign login tokens from the hosts to `pki/`. */
async function restoreTokenKey(
  { cluster, emit }: Session,
  store: PkiStore,
  { observed, keys }: Sources,
): Promise<void> {
  const held = [...keys.values()].flatMap((hostKeys) => hostKeys.get(layoutOf(cluster).tokenKey) ?? [])
  if (await takeTokenKey(cluster, store, observed, held)) return
  const message = 'the members have different keys for login tokens, so pki/ has a new one'
  emit({ type: 'warning', message, next: [`install it: ${suggest`up`}`] })
}

export async function rebuiltStore({ state }: Session): Promise<PkiStore> {
  const store = await state.openPkiToSign()
  if (store === undefined) throw new Error('pki/ was rebuilt')
  return store
}

/**
 * Rebuilds `pki/` for a cluster without TLS, where it needs only the cluster's identity and the key for login tokens.
 * No host has to change, and no other copy of `pki/` can do harm. `before` is an existing `pki/`, if there is one.
 */
export async function takeBackWithoutTls(
  session: Session,
  before: PkiStore | undefined,
  sources: Sources,
): Promise<void> {
  const { cluster, state, emit } = session
  const bootstrap = bootstrapOnHosts(cluster, sources.observed)
  refuseOtherPki(before, bootstrap.clusterId, [])
  const store = before ?? (await state.createPki(cluster.tls, new Date()))
  await store.records.rememberFormed({ ...bootstrap, formedAt: new Date(bootstrap.formedAt) })
  await restoreTokenKey(session, store, sources)
  const message = `this controller is in charge now; to compare the inventory with the hosts: ${suggest`plan`}`
  emit({ type: 'note', message, stateChanged: true })
}
