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
import { isUntouched } from '#observe/foreign/as-found.ts'
import { isLeader, isHealthy } from '#observe/members.ts'
import { reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'

/**
 * Installs certificates, keys, CA bundles and revocation lists. etcd reads all of them except the CA bundles at every
 * handshake. So no member restarts, but a bad certificate takes effect immediately. In a running cluster, one member
 * gets its new certificates first, and the others follow only if it works with them.
 */
export const certificates: EtcdStep = {
  name: 'certificates',
  next: (desired, observed) => {
    // After an expiry, a member that still serves trusts the new CA only from its restart on, so it would fail the
    // test.
    const isProvable = desired.restartTogether !== true || desired.ca !== 'issue from the new'
    const due = reachedHosts(observed).flatMap(([host, on]): Due[] => {
      if (desired.on?.has(host) === false || isUntouched(desired.cluster, on)) return []
      const groups: CertificateGroup[] = desired.members.get(host)?.certificates ?? []
      const wrong = groups.filter(({ files }) => differing(on, files).length > 0)
      return wrong.length === 0 ? [] : [{ host, on, wrong, serves: isProvable && servesWithCertificates(desired, on) }]
    })
    const unproven = due.filter(
      ({ serves, wrong }) => serves && wrong.some((group) => isUnproven(group, desired, observed)),
    )
    // Prefer a follower, so that a bad certificate does not cost the leader.
    const first = unproven.find(({ on }) => !isLeader(on)) ?? unproven[0]
    return (first === undefined ? due : [first]).map((each) => changeOf(each, desired, observed, first !== undefined))
  },
}

interface Due {
  host: string
  on: ReachedHost
  wrong: CertificateGroup[]
  /** The member is running and uses new certificates as soon as they are installed. */
  serves: boolean
}

/** Returns true if no running member uses a certificate that was issued together with this one. */
function isUnproven({ issue }: CertificateGroup, desired: DesiredState, observed: ObservedState): boolean {
  if (issue === undefined) return false
  return !reachedHosts(observed).some(([host, on]) => {
    const groups: CertificateGroup[] = desired.members.get(host)?.certificates ?? []
    const held = groups.filter((group) => group.issue === issue)
    const differs = held.some(({ files }) => differing(on, files).length > 0)
    return held.length > 0 && !differs && servesWithCertificates(desired, on)
  })
}

function changeOf(
  { host, wrong, serves }: Due,
  desired: DesiredState,
  observed: ObservedState,
  first: boolean,
): EtcdChange {
  const what = `install ${wrong.map((group) => group.what).join(', ')}`
  const files = wrong.flatMap((group) => group.files)
  const change = putFiles(observed, host, what, files)
  return serves && wrong.some(({ issue }) => issue !== undefined) ? withProof(change, desired, observed, first) : change
}

/** Returns true if a running member uses etcd-deploy's certificate files, so that new ones take effect at once. */
function servesWithCertificates({ cluster }: Pick<DesiredState, 'cluster'>, on: ReachedHost): boolean {
  const { serverCert, peerCert } = layoutOf(cluster)
  const { ETCD_CERT_FILE: server, ETCD_PEER_CERT_FILE: peer } = on.process?.environment ?? {}
  // During an alarm no member counts as healthy, but reads and writes may still depend on it.
  const serves = isHealthy(on) || on.etcd?.status?.leader !== undefined
  return serves && server === serverCert && peer === peerCert
}

/**
 * Extends the change that installs new certificates on a running member, so that the host tests them immediately.
 * etcdctl verifies certificates like etcd. It connects to the member itself and, with the new peer certificate, to
 * another member. If one of them rejects the certificates, the host restores the previous ones. `first` means that no
 * other member has new certificates yet.
 */
export function withProof(
  change: EtcdChange,
  desired: DesiredState,
  observed: ObservedState,
  first: boolean,
): EtcdChange {
  const { cluster, members } = desired
  const node = members.get(change.host)?.node
  if (node === undefined) return change
  const { peerCert, peerKey } = layoutOf(cluster)
  const files = change.script.files ?? []
  const paths = files.map(({ path }) => path)
  const other =
    cluster.tls.mode === 'mutual' && trustsPeersAsClients(desired, change.host)
      ? urlOfAnother(desired, observed, node)
      : ''
  return {
    ...change,
    testsItself: true,
    script: {
      text: installAndProve,
      args: [...memberAccess(cluster, node), other, peerCert, peerKey, ...paths],
      files,
    },
    explain: (failure) => explain(change, desired, first, failure),
  }
}

/** The test uses the client port of the other member, which rejects the certificates of a separate CA for peers. */
function trustsPeersAsClients({ cluster, members }: DesiredState, host: NodeName): boolean {
  const { clientCa, peerCa } = layoutOf(cluster)
  const files = members.get(host)?.certificates.flatMap((group) => group.files) ?? []
  const [client, peer] = [clientCa, peerCa].map((path) => files.find((file) => file.path === path)?.content.sha256)
  return client === peer
}

/** Returns the current client URL of any other running member. The inventory may already have a new address for it. */
function urlOfAnother(desired: DesiredState, observed: ObservedState, { name }: Node): string {
  const urls = reachedHosts(observed)
    .filter(([host, on]) => host !== name && servesWithCertificates(desired, on))
    .flatMap(([, on]) => (on.process?.environment['ETCD_ADVERTISE_CLIENT_URLS'] ?? '').split(','))
  return urls.find((url) => url.startsWith('https:')) ?? ''
}

function explain(
  { host, what }: { host: NodeName; what: string },
  { ca }: DesiredState,
  first: boolean,
  { code, stdout, stderr }: { code: number; stdout: string; stderr: string },
): ErrorFacts {
  const by = /^#@ rejected-by (.*)$/m.exec(stdout)?.[1]
  if (by === undefined) return scriptFailure(host, what, { code, stderr })
  const reason = /x509: [^"\\]*|tls: [^"\\]*/.exec(stderr)?.[0] ?? stderr.trim().split('\n').at(-1) ?? ''
  const others = first ? '; no other member was changed' : ''
  return {
    code: 'certificate-rejected',
    message: `${by} rejects the new certificates of this member, so the previous ones were restored${others}`,
    host,
    tried: `${what}, then connect with them`,
    answered: reason || 'no answer',
    next:
      ca === undefined
        ? `fix the cause, then issue new certificates: ${suggest`rotate-certs`}`
        : [
            // `--continue` is listed first, because it is also the right command during a rollback of the rotation.
            `fix the cause and continue: ${suggest`rotate-certs --ca --continue`}`,
            `or return to the old CA: ${suggest`rotate-certs --ca --abort`}`,
          ],
  }
}

const installAndProve = shellFile(import.meta.url, './install-and-prove.sh')
