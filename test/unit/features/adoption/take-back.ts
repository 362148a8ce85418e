import { Secret } from '#base/secret.ts'
import { differing } from '#desired/file.ts'
import { assembleHostsPki } from '#features/adoption/takeback/hosts-pki.ts'
import { knownCas } from '#features/adoption/takeback/known-cas.ts'
import { takingBack } from '#features/adoption/takeback/run.ts'
import type { Cluster } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { KeyPair } from '#pki/ca.ts'
import type { Certificate } from '#pki/certificate.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import { casWithoutKey, withPendingCa } from '#pki/takeback/generations.ts'
import { EtcdProvider } from '#session/stages/etcd-provider.ts'
import { singleChange } from '#session/stages/scope.ts'
import { openState } from '#state/state.ts'
import { storeOf } from '../../observe/deployed-hosts.ts'
import { notBefore } from '../../pki/samples.ts'

export const ownCa = { key: 'ecdsa-p256', subject: {}, years: 10, notBefore } as const

/** Rebuilds `pki/` as `adopt --convert` does, and returns it with the names of the files that each host then gets. */
export async function takeBack(
  cluster: Cluster,
  observed: ObservedState,
  suppliedCas: readonly KeyPair[] = [],
  named: readonly Certificate[] = [],
) {
  const keys = reachedHosts(observed).map(
    ([host, { files }]) =>
      [host, new Map([...files].map(([path, { text = '' }]) => [path, new Secret(text)]))] as const,
  )
  const state = openState(cluster)
  const before = await state.openPki()
  const {
    pki: held,
    members,
    unconfirmed,
    warnings,
  } = await assembleHostsPki(cluster, observed, new Map(keys), knownCas(before, named))
  const pki = { ...held, generations: withPendingCa(held.generations, before) }
  const sources = { authorities: before?.authorities ?? [], given: suppliedCas, signer: cluster.pki.signer }
  const addsCa = casWithoutKey(pki.generations.at(-1) ?? pki.present, sources).length > 0
  const times = crlTimes(cluster, new Date())
  const clients = Object.keys(cluster.tls.clients)
  await state.rebuildPki({
    hosts: pki,
    given: suppliedCas,
    clients,
    newCa: ownCa,
    addsCa,
    at: new Date().toISOString(),
    crlTimes: times,
  })
  const changes = await changesOf(cluster, observed, observed, members)
  return {
    store: await storeOf(cluster),
    members,
    unconfirmed,
    warnings: warnings.map(({ error }) => error.message),
    ...changes,
  }
}

/** Prepares the run for hosts that were `judged` when `pki/` was rebuilt. The revocation lists always change. */
export async function changesOf(
  cluster: Cluster,
  judged: ObservedState,
  current: ObservedState,
  selectedNodes?: ReadonlySet<string>,
) {
  const change = takingBack(judged)
  const { signal } = new AbortController()
  const about = {
    cluster,
    emit: () => {},
    signal,
    scope: singleChange,
    on: selectedNodes,
    uses: { binaries: false, secretsOf: [] },
  } as const
  const provider = await EtcdProvider.open({ ...about, ...change }, openState(cluster))
  const hosts = new Map([...current.hosts].map(([name, host]) => [name, change.correct?.(cluster, name, host) ?? host]))
  const desired = await provider.prepare({ hosts }, { purpose: 'apply' })
  const changed = reachedHosts(current).flatMap(([name, host]) => {
    const member = selectedNodes?.has(name) === false ? undefined : desired?.members.get(name)
    const files =
      member === undefined ? [] : [...member.certificates.flatMap((group) => group.files), member.env, member.unit]
    return differing(host, files).map(({ path }) => `${name} ${path.split('/').at(-1)}`)
  })
  return { changed: changed.filter((file) => !file.endsWith('.crl')) }
}

/** The files that change if all members trust other CAs. */
export const newTrust = ['node1', 'node2', 'node3'].flatMap((name) =>
  ['client-ca.crt', 'peer-ca.crt', 'ca.crt', 'etcd.env'].map((file) => `${name} ${file}`),
)
