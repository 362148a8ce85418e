import { randomBytes } from 'node:crypto'

import { DeployError, refusedError } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'
import { adminName } from '#desired/certificate-requests.ts'
import { ClusterPki } from '#desired/cluster-pki.ts'
import { acceptedClientCertificates, keyPathOf } from '#found/access.ts'
import { revocationsOf } from '#found/admission.ts'
import { certificateAt, fileOf, type CertificateFile, type UnmanagedEtcd } from '#found/etcd.ts'
import type { NodeName } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { KeyPair } from '#pki/ca.ts'
import { matchesKey } from '#pki/certificate.ts'
import type { StorableCa } from '#pki/files.ts'
import { readForeignKey } from '#pki/foreign/key.ts'
import { keyPem } from '#pki/keys.ts'
import type { AdoptedPki } from '#pki/open.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import { isSignerOf } from '#pki/signer/issuing-ca.ts'
import type { PkiStore } from '#pki/store.ts'
import type { Session } from '#session/session.ts'
import { readKeyFiles } from '../key-files.ts'
import { discoverCas, type AdoptedCa } from '../survey/found-cas.ts'

/**
 * In a conversion, etcd-deploy takes over the members that another tool has set up (`etcds`). Before the first one is
 * stopped, this puts all that they will need into `pki/`, the controller's directory of certificates. If that exists
 * already (`store`), it only gets the members' revocations. `given` has the CAs with keys that the user has supplied.
 */
export async function preparePki(
  session: Session,
  store: PkiStore | undefined,
  {
    etcds,
    given,
    observed,
  }: { etcds: ReadonlyMap<NodeName, UnmanagedEtcd>; given: readonly KeyPair[]; observed: ObservedState },
): Promise<void> {
  const { cluster, emit } = session
  if (store === undefined) {
    const clusterId = reachedHosts(observed).flatMap(([, hostState]) => hostState.etcd?.clusterId ?? [])[0]
    if (clusterId === undefined) throw refusedError({ message: 'no member tells the ID of the cluster' })
    await importCertificates(session, etcds, { clusterId, given })
  } else if (cluster.tls.mode !== 'off')
    await store.revoke(revocationsOf(etcds.values()), crlTimes(cluster, new Date()))
  // An external CA (`tls.signer`) may fail, so it signs the new certificates before any member is stopped.
  const storeForSigner = cluster.pki.signer && (await session.state.openPkiToSign())
  if (storeForSigner !== undefined)
    await new ClusterPki({ cluster, state: session.state, emit }).signAhead(storeForSigner, observed)
}

/**
 * Creates `pki/` with the certificates and keys that the members use now, so that a conversion changes none of them.
 * Without TLS, it only records the cluster.
 */
export async function importCertificates(
  session: Session,
  etcds: ReadonlyMap<NodeName, UnmanagedEtcd>,
  { clusterId, given }: { clusterId: string; given: readonly KeyPair[] | undefined },
): Promise<void> {
  const { cluster } = session
  const bootstrap = { clusterId, token: randomBytes(16).toString('hex'), formedAt: new Date().toISOString() }
  const casInUse = discoverCas(etcds, given)
  if (cluster.tls.mode === 'off' || casInUse.length === 0) {
    const store = await session.state.createPki(cluster.tls, new Date())
    await store.records.rememberFormed({ ...bootstrap, formedAt: new Date() })
    return
  }
  const casWithKeys = await Promise.all(casInUse.map((ca) => withKey(session, ca)))
  const leaves = (
    await Promise.all([...etcds].map(([name, etcd]) => readMemberCertificates(session, name, etcd)))
  ).flat()
  // The first CA is that of the server certificates. A second one is there only if the peers have a CA of their own.
  const [serverCa] = casWithKeys
  const cannotIssue =
    serverCa !== undefined && serverCa.key === undefined && !isSignerOf(cluster.pki.signer, serverCa.certificate)
  const admin = cannotIssue ? await readClientCertificate(session, etcds) : []
  const pki: AdoptedPki = {
    cas: casWithKeys,
    leaves: [...leaves, ...admin],
    formed: bootstrap,
    revoked: revocationsOf(etcds.values()),
  }
  await session.state.adoptPki(cluster.tls, pki)
}

/**
 * Adds the private key to a CA: the one that the user has named (`given`), or else the one that was found on a host
 * (`at`). If there is neither, the CA stays without a key.
 */
export async function withKey(session: Session, { at, given, ...ca }: AdoptedCa): Promise<StorableCa> {
  const key = given ?? (at && (await readKeys(session, at.name, [at.key]))[0])
  if (key === undefined || matchesKey(ca.certificate, key)) return { ...ca, key }
  throw refusedError({ message: `the key does not belong to "${ca.certificate.subject}", the CA of the members` })
}

async function readMemberCertificates(
  session: Session,
  name: NodeName,
  etcd: UnmanagedEtcd,
): Promise<AdoptedPki['leaves']> {
  const kinds = [
    { kind: 'server', flag: 'cert-file' },
    { kind: 'peer', flag: 'peer-cert-file' },
  ] as const
  const files = kinds.flatMap(({ kind, flag }) => {
    // The only member of a cluster may have no certificate for peers.
    const file = certificateAt(etcd, fileOf(etcd, flag)) ?? certificateAt(etcd, fileOf(etcd, 'cert-file'))
    return file === undefined ? [] : [{ kind, file }]
  })
  const pairs = await Promise.all(files.map(({ file }) => readKeyPair(session, name, etcd, file)))
  return files.map(({ kind }, index) => ({ name, kind, ...(pairs[index] as KeyPair) }))
}

/**
 * Imports a client certificate from the hosts as our admin certificate. etcdctl needs one, and without the key of the
 * CA none can be issued.
 */
async function readClientCertificate(
  session: Session,
  etcds: ReadonlyMap<NodeName, UnmanagedEtcd>,
): Promise<AdoptedPki['leaves']> {
  for (const [name, etcd] of etcds) {
    const [client] = acceptedClientCertificates(etcd, new Date())
    if (client !== undefined)
      return [{ name: adminName, kind: 'client', ...(await readKeyPair(session, name, etcd, client.cert)) }]
  }
  throw refusedError({
    message: 'no client certificate was found on the hosts, and without the key of the CA none can be issued',
    next: `if you have the key of the CA: ${suggest`adopt --convert --ca-cert FILE --ca-key FILE`}`,
  })
}

async function readKeyPair(
  session: Session,
  name: NodeName,
  etcd: UnmanagedEtcd,
  { path, chain }: CertificateFile,
): Promise<KeyPair> {
  const [certificate] = chain
  const file = keyPathOf(etcd, path)
  if (certificate === undefined || file === undefined)
    throw new DeployError({ host: name, message: `the private key of ${path} was not found` })
  const [key] = await readKeys(session, name, [file])
  if (key === undefined || !matchesKey(certificate, key))
    throw new DeployError({ host: name, message: `${file} is not the private key of ${path}` })
  return { certificate, key }
}

async function readKeys(session: Session, name: NodeName, paths: readonly string[]): Promise<Secret[]> {
  const texts = await readKeyFiles(session, name, paths)
  return Promise.all(
    texts.map(async (pem, index) => {
      const file = paths[index] ?? ''
      const refusePassphrase = (): Promise<Secret> =>
        Promise.reject(
          refusedError({ host: name, message: `${file} is encrypted, and etcd-deploy does not know its passphrase` }),
        )
      if (pem === undefined) throw new DeployError({ host: name, message: `the private key ${file} could not be read` })
      return keyPem(await readForeignKey(pem, { file, passphrase: refusePassphrase }))
    }),
  )
}
