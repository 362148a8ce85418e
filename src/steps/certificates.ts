import type { ErrorFacts } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { CertificateGroup } from '#desired/certificate-requests.ts'
import { differing, putFiles } from '#desired/file.ts'
import type { DesiredState, EtcdChange, EtcdStep } from '#desired/state.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import type { Node, NodeName } from '#inventory/model.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { isUnconverted } from '#observe/foreign/as-found.ts'
import { isLeader, isHealthy } from '#observe/members.ts'
import { reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { recordNewRevocations } from './revocation-record.ts'

/**
 * Installs certificates, keys, CA bundles and revocation lists. etcd reads all of them except the CA bundles at every
 * handshake. So no member restarts, but a bad certificate takes effect immediately. In a running cluster, one member
 * gets its new certificates first, and the others follow only if it works with them.
 */
export const certificates: EtcdStep = {
  name: 'certificates',
  next: (desired, observed) => {
    // Skip the test if an expired CA is being replaced: all members then restart together, with certificates from the
    // new CA. A running member trusts that CA only after its restart, so the test would fail.
    const isTestable = desired.restartTogether !== true || desired.ca !== 'issue from the new'
    const pending = reachedHosts(observed).flatMap(([host, hostState]): PendingInstall[] => {
      // Skip hosts outside `--on`, and members that still run as another tool has set them up.
      if (desired.on?.has(host) === false || isUnconverted(desired.cluster, hostState)) return []
      const groups: CertificateGroup[] = desired.members.get(host)?.certificates ?? []
      const wrong = groups.filter(({ files }) => differing(hostState, files).length > 0)
      return wrong.length === 0
        ? []
        : [{ host, hostState, wrong, serves: isTestable && servesWithCertificates(desired, hostState) }]
    })
    const untested = pending.filter(
      ({ serves, wrong }) => serves && wrong.some((group) => isUntested(group, desired, observed)),
    )
    // Test on a follower if possible, so that a bad certificate does not take down the leader.
    const canary = untested.find(({ hostState }) => !isLeader(hostState)) ?? untested[0]
    return (canary === undefined ? pending : [canary]).flatMap((each) => [
      ...recordNewRevocations(desired, observed, each.host),
      installChange(each, desired, observed, canary !== undefined),
    ])
  },
}

interface PendingInstall {
  host: string
  hostState: ReachedHost
  /** The groups of files that are missing or differ on the host. */
  wrong: CertificateGroup[]
  /** The member uses new certificates as soon as they are installed, so they can be tested on it. */
  serves: boolean
}

/**
 * Whether no running member uses a certificate of the same batch as this group yet. `issue` identifies the batch: it is
 * the revision of `pki/` in which they were issued. A group of only CAs and revocation lists has none, and is not
 * tested.
 */
function isUntested({ issue }: CertificateGroup, desired: DesiredState, observed: ObservedState): boolean {
  if (issue === undefined) return false
  return !reachedHosts(observed).some(([host, hostState]) => {
    const groups: CertificateGroup[] = desired.members.get(host)?.certificates ?? []
    const sameIssue = groups.filter((group) => group.issue === issue)
    const differs = sameIssue.some(({ files }) => differing(hostState, files).length > 0)
    return sameIssue.length > 0 && !differs && servesWithCertificates(desired, hostState)
  })
}

function installChange(
  { host, hostState, wrong, serves }: PendingInstall,
  desired: DesiredState,
  observed: ObservedState,
  isFirst: boolean,
): EtcdChange {
  const what = `install ${wrong.map((group) => group.what).join(', ')}`
  const files = wrong.flatMap((group) => group.files)
  const change = putFiles(observed, host, what, files)
  // Only the permissions of a file that has the right content differ.
  const setsPermissions = differing(hostState, files).some(
    ({ path, content }) => hostState.files.get(path)?.sha256 === content.sha256,
  )
  if (serves && setsPermissions) return { ...withConnectionTest(change, desired, observed, isFirst), isAlone: true }
  return serves && wrong.some(({ issue }) => issue !== undefined)
    ? withConnectionTest(change, desired, observed, isFirst)
    : change
}

/** Returns true if a running member uses etcd-deploy's certificate files, so that new ones take effect at once. */
function servesWithCertificates({ cluster }: Pick<DesiredState, 'cluster'>, hostState: ReachedHost): boolean {
  const { serverCert, peerCert } = layoutOf(cluster)
  const { ETCD_CERT_FILE: server, ETCD_PEER_CERT_FILE: peer } = hostState.process?.environment ?? {}
  // During an alarm no member counts as healthy, but reads and writes may still depend on it.
  const serves = isHealthy(hostState) || hostState.etcd?.status?.leader !== undefined
  return serves && server === serverCert && peer === peerCert
}

/**
 * Extends the change that installs new certificates on a running member, so that the host tests them immediately.
 * etcdctl verifies certificates like etcd. It connects to the member itself and, with the new peer certificate, to
 * another member. If one of them rejects the certificates, the host restores the previous ones. `isFirst` means that no
 * other member has new certificates yet.
 */
export function withConnectionTest(
  change: EtcdChange,
  desired: DesiredState,
  observed: ObservedState,
  isFirst: boolean,
): EtcdChange {
  const { cluster, members } = desired
  const node = members.get(change.host)?.node
  if (node === undefined) return change
  const { peerCert, peerKey } = layoutOf(cluster)
  const files = change.script.files ?? []
  const paths = files.map(({ path }) => path)
  // Without a URL, the script tests only the member itself.
  const otherMemberUrl =
    cluster.tls.mode === 'mutual' && trustsPeersAsClients(desired, change.host)
      ? urlOfAnother(desired, observed, node)
      : ''
  return {
    ...change,
    testsItself: true,
    script: {
      text: installAndProve,
      args: [...memberAccess(cluster, node), otherMemberUrl, peerCert, peerKey, ...paths],
      files,
    },
    explain: (failure) => explainFailedTest(change, desired, isFirst, failure),
  }
}

/**
 * Whether one CA bundle serves for clients and peers. The test presents the peer certificate at another member's client
 * port, which would reject it if peers have a separate CA.
 */
function trustsPeersAsClients({ cluster, members }: DesiredState, host: NodeName): boolean {
  const { clientCa, peerCa } = layoutOf(cluster)
  const files = members.get(host)?.certificates.flatMap((group) => group.files) ?? []
  const [client, peer] = [clientCa, peerCa].map((path) => files.find((file) => file.path === path)?.content.sha256)
  return client === peer
}

/** Returns the current client URL of any other running member. The inventory may already have a new address for it. */
function urlOfAnother(desired: DesiredState, observed: ObservedState, { name }: Node): string {
  const urls = reachedHosts(observed)
    .filter(([host, hostState]) => host !== name && servesWithCertificates(desired, hostState))
    .flatMap(([, hostState]) => (hostState.process?.environment['ETCD_ADVERTISE_CLIENT_URLS'] ?? '').split(','))
  return urls.find((url) => url.startsWith('https:')) ?? ''
}

function explainFailedTest(
  { host, what }: { host: NodeName; what: string },
  { ca: caRotationStage }: DesiredState,
  isFirst: boolean,
  { code, stdout, stderr }: { code: number; stdout: string; stderr: string },
): ErrorFacts {
  const rejectedBy = /^#@ rejected-by (.*)$/m.exec(stdout)?.[1]
  if (rejectedBy === undefined) return scriptFailure(host, what, { code, stderr })
  const reason = /x509: [^"\\]*|tls: [^"\\]*/.exec(stderr)?.[0] ?? stderr.trim().split('\n').at(-1) ?? ''
  const others = isFirst ? '; no other member was changed' : ''
  return {
    code: 'certificate-rejected',
    message: `${rejectedBy} rejects the new certificates of this member, so the previous ones were restored${others}`,
    host,
    tried: `${what}, then connect with them`,
    answered: reason || 'no answer',
    next:
      caRotationStage === undefined
        ? `fix the cause, then issue new certificates: ${suggest`rotate-certs`}`
        : [
            // `--continue` is listed first, because it is also the right command during a rollback of the rotation.
            `fix the cause and continue: ${suggest`rotate-certs --ca --continue`}`,
            `or return to the old CA: ${suggest`rotate-certs --ca --abort`}`,
          ],
  }
}

const installAndProve = shellFile(import.meta.url, './install-and-prove.sh')
