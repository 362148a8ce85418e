import { DeployError } from '#base/errors.ts'
import { layoutOf } from '#deployed/layout.ts'
import { adminName, certificateFiles, leafRequests } from '#desired/certificate-requests.ts'
import { issueTimes } from '#desired/issue-times.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { usesCommonNameAsUser } from '#found/admission.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { lend, newLoanFolder } from '#login/lend.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { KeyPair } from '#pki/ca.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { isAdminName } from '#pki/own-client.ts'
import { isSignerOf } from '#pki/signer/issuing-ca.ts'
import { requestedOf } from '#pki/signer/request.ts'
import { signWithProgram } from '#pki/signer/sign-with-program.ts'
import { notConfirmed } from '#session/confirm.ts'
import type { Session } from '#session/session.ts'
import { withKey } from '../conversion/import-certificates.ts'
import { discoverCas } from './found-cas.ts'

/**
 * Returns true if a member answers only authenticated users, and no certificate on its host is allowed to read. Only
 * members that another tool runs (`found`) count.
 */
export function asksForUser(observed: ObservedState): boolean {
  return reachedHosts(observed).some(([, { found, etcd }]) => found !== undefined && etcd?.login !== undefined)
}

interface Lending {
  etcds: ReadonlyMap<NodeName, UnmanagedEtcd>
  observed: ObservedState
  /** The CAs whose keys the user has named. */
  given: readonly KeyPair[] | undefined
  /** Runs before the question, and throws to refuse. */
  check(): Promise<void>
}

/**
 * A conversion takes over members that another tool has set up. With authentication on, its checks must log in before
 * anything permanent is written. So this issues a short-lived certificate for etcd's user root, and lends it to the
 * hosts: it goes into a temporary directory under /run. Returns the cluster that logs in with it. Returns undefined if
 * the members accept no login by certificate, or if neither their CA's key nor a program that signs for it is known.
 */
export async function lendRootCertificate(
  session: Session,
  { etcds, observed, given: userCas, check }: Lending,
): Promise<Cluster | undefined> {
  const { cluster, connections, signal, ask } = session
  const [ca] = discoverCas(etcds, userCas)
  if (ca === undefined || ![...etcds.values()].every(usesCommonNameAsUser)) return undefined
  const { signer } = cluster.pki
  // The key comes from the user (`given`), or is on a host (`at`).
  const hasKey = (ca.given ?? ca.at) !== undefined
  const signerProgram = !hasKey &&
    isSignerOf(signer, ca.certificate) &&
    signer?.signWith && { ...signer, signWith: signer.signWith }
  if (!hasKey && !signerProgram) return undefined
  await check()
  const keyLocation = ca.given === undefined ? ` in ${ca.at?.key} on ${ca.at?.name}` : ''
  const question = `etcd's authentication is on. Issue a certificate for its user root, with ${signerProgram ? 'tls.signer' : `the key of the CA${keyLocation}`}?`
  if (!(await ask.confirm(question, '--yes'))) throw notConfirmed()
  const { certificate: caCertificate, key: caKey } = await withKey(session, ca)
  const request = { kind: 'client', cn: 'root', subject: {}, days: 2, key: cluster.tls.key } as const
  const times = issueTimes(observed, Date.now(), request.days)
  const wanted = { ...request, ...times, name: adminName, dnsNames: [], ipAddresses: [] }
  const leaf = signerProgram
    ? await signWithProgram(signerProgram, wanted, {
        requested: requestedOf(wanted, []),
        ca: { certificate: caCertificate },
        // Accept any deviation from the request, because the login that follows tests the certificate.
        tolerates: () => true,
        // No serial number counts as used already.
        isTaken: () => false,
      })
    : caKey && (await makeLeaf({ certificate: caCertificate, key: caKey }, wanted))
  if (leaf === undefined) return undefined
  const folder = newLoanFolder()
  const paths = { cert: `${folder}/root.crt`, key: `${folder}/root.key` }
  const files = new Map([
    [paths.cert, Buffer.from(leaf.certificate.pem)],
    [paths.key, Buffer.from(leaf.key.reveal())],
  ])
  const options = { what: 'lend the certificate of root', signal }
  await Promise.all([...etcds.keys()].map((name) => lend(hostOf(connections, name), { folder, files }, options)))
  return loggingInWith(cluster, paths)
}

/**
 * The permanent counterpart of `lendRootCertificate`: installs root's certificate from `pki/` on each host that the
 * other tool still runs, where later runs find it. Returns the session that logs in with it.
 */
export async function installRootCertificate(session: Session, observed: ObservedState): Promise<Session> {
  const { cluster, connections, signal } = session
  const store = await session.state.openPkiToSign()
  if (store === undefined) return session
  if (store.leaf(adminName, 'client') === undefined) {
    const requests = leafRequests(cluster, new Map(reachedHosts(observed))).filter(({ name }) => isAdminName(name))
    const times = issueTimes(observed, Date.now(), cluster.tls.leafDays)
    await store.issue(requests.map((request) => ({ ...request, ...times })))
  }
  // Also create the state directory, which tells later runs that these files belong to etcd-deploy.
  const { adminDir, adminCert, adminKey, stateDir } = layoutOf(cluster)
  const unmanagedNodes = cluster.nodes.filter((node) => node.found !== undefined)
  await Promise.all(
    unmanagedNodes.map(async (node) => {
      const files = certificateFiles(cluster, node, store, [])
        .flatMap((group) => group.files)
        .filter(({ path }) => path.startsWith(`${adminDir}/`))
        // The groups of our accounts do not exist yet. The conversion sets them.
        .map((file) => ({ ...file, mode: 0o600, owner: 'root', group: 'root' }))
      const options = { what: 'install the certificate of root', signal, timeoutMs: 30_000 }
      const script = {
        text: '(umask 022; mkdir -p "$2"); mkdir -p -m 700 "$1"; install_files',
        args: [adminDir, stateDir],
        files,
      }
      const { code, stderr } = await runScript(hostOf(connections, node.name), script, options)
      if (code !== 0)
        throw new DeployError({ host: node.name, message: 'the certificate could not be installed', answered: stderr })
    }),
  )
  return { ...session, cluster: loggingInWith(cluster, { cert: adminCert, key: adminKey }) }
}

function loggingInWith(cluster: Cluster, paths: { cert: string; key: string }): Cluster {
  const nodes = cluster.nodes.map((node) => {
    const { found } = node
    return found === undefined ? node : { ...node, found: { ...found, access: { ...found.access, ...paths } } }
  })
  return { ...cluster, nodes }
}
