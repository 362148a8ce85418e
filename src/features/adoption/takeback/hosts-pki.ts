import { refusedError, type DeployError } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { memberLeafName } from '#desired/certificate-names.ts'
import { adminName } from '#desired/certificate-requests.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { certificatesInHostFile } from '#observe/certificates-in.ts'
import { isHealthy, memberList } from '#observe/members.ts'
import { revocationListOn } from '#observe/revocation-list.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { readTakenBack } from '#observe/taken-back.ts'
import { leafKinds } from '#pki/authorities.ts'
import { matchesKey, signedBy, type Certificate } from '#pki/certificate.ts'
import type { LeafKind } from '#pki/leaf.ts'
import { hostAdminName } from '#pki/own-client.ts'
import { reservedPeerName } from '#pki/peer-name.ts'
import { crlSignedBy } from '#pki/revocation/crl.ts'
import type { RecordedBootstrap, PeerNameStage, Revocation } from '#pki/state.ts'
import type { TrustedCas } from '#pki/takeback/generations.ts'
import type { HeldLeaf, HostsPki } from '#pki/takeback/rebuild.ts'
import { refuseUnknownCas } from './known-cas.ts'
import { byFrequency, ofMajority } from './majority.ts'
import { otherCas, trustedGenerations } from './trusted-cas.ts'

/** The private keys of each host, by their paths. */
export type HostKeys = ReadonlyMap<NodeName, ReadonlyMap<string, Secret | undefined>>

/** The result of a takeback, which rebuilds the controller's lost directory `pki/` from the files on the hosts. */
export interface PkiOnHosts {
  pki: HostsPki
  /** The members whose certificates are in `pki`. */
  members: ReadonlySet<NodeName>
  /** Serial numbers that stay revoked, although neither a signature nor a majority confirms or denies them. */
  unconfirmed: string[]
  warnings: Problem[]
}

/**
 * Returns the cluster's ID and token on which a majority agrees. Each host records them at the bootstrap, in `formed`.
 */
export function bootstrapOnHosts(cluster: Cluster, observed: ObservedState): RecordedBootstrap {
  const records = reachedHosts(observed).flatMap(([, { formed }]) => (formed?.cluster === cluster.name ? [formed] : []))
  const bootstrap = ofMajority(
    records,
    votingHostCount(cluster, observed),
    ({ clusterId, token }) => `${clusterId} ${token}`,
  )
  if (bootstrap === undefined || bootstrap.clusterId === '')
    throw noMajority(cluster, observed, 'the ID of the cluster')
  return {
    clusterId: bootstrap.clusterId,
    token: bootstrap.token,
    formedAt: bootstrap.formedAt || new Date().toISOString(),
  }
}

/**
 * Collects the contents of the lost `pki/` from the hosts. No single host is trusted: a CA counts if a majority has it,
 * a certificate if such a CA has signed it, and a revocation if a majority has it or a CA has signed it. `vouchedCas`
 * are the CAs that the user has named, or that an old copy of `pki/` has.
 */
export async function assembleHostsPki(
  cluster: Cluster,
  observed: ObservedState,
  keys: HostKeys,
  vouchedCas: readonly Certificate[],
): Promise<PkiOnHosts> {
  const hostCount = votingHostCount(cluster, observed)
  const bootstrap = bootstrapOnHosts(cluster, observed)
  const hosts = reachedHosts(observed)
  const hostStates = hosts.map(([, hostState]) => hostState)
  // A generation is one set of CAs for servers, peers and clients. During a CA rotation, the hosts trust two.
  const generations = trustedGenerations(cluster, hostStates, hostCount)
  const survivors = lastSurvivors(cluster, observed)
  // A compromised host could pretend that the quorum is lost, to bring in its own CA. So if only a minority survives,
  // its CAs must be vouched for.
  if (survivors !== undefined) refuseUnknownCas(cluster, survivors, generations, vouchedCas)
  const validLeaves = hosts.flatMap(([host, hostState]) =>
    hostState.formed?.clusterId === bootstrap.clusterId
      ? leavesOn(cluster, host, hostState, keys.get(host), generations)
      : [],
  )
  const signedCount = (cas: TrustedCas): number =>
    validLeaves.filter((leaf) => signedBy(leaf.certificate, cas[leaf.kind])).length
  // The present generation is the one that has signed the most certificates.
  const [present] = generations.toSorted((one, other) => signedCount(other) - signedCount(one))
  if (present === undefined) throw noMajority(cluster, observed, 'a CA')
  const memberLeaves = validLeaves.filter(({ kind }) => kind !== 'client')
  const leaves = [
    ...byFrequency(memberLeaves, ({ kind, name }) => `${kind} ${name}`).flatMap(mostCommon),
    ...adminLeaves(validLeaves.filter(({ kind }) => kind === 'client')),
  ]
  const hasLeaf = (name: string, kind: LeafKind): boolean =>
    leaves.some((leaf) => leaf.name === name && leaf.kind === kind)
  if (!hasLeaf(adminName, 'client')) throw noMajority(cluster, observed, 'the certificate of etcdctl')
  const members = new Set(
    hosts.flatMap(([host, hostState]) => {
      const name = memberLeafName(cluster, host)
      return hostState.formed?.clusterId === bootstrap.clusterId && hasLeaf(name, 'server') && hasLeaf(name, 'peer')
        ? [host]
        : []
    }),
  )
  if (members.size < quorumOf(hostCount)) throw noMajority(cluster, observed, 'the certificates of the members')
  const crlSigners = [...generations.map(({ client }) => client), ...vouchedCas]
  const { revoked, unconfirmed, warnings } = await revocationsOn(cluster, observed, crlSigners, leaves)
  // The times at which `pki/` was rebuilt from these hosts before.
  const takenBack = hostStates.flatMap((hostState) => readTakenBack(cluster, hostState)?.at ?? [])
  return {
    pki: {
      generations,
      present,
      leaves,
      revoked,
      peerName: peerNameOf(cluster, hostStates, leaves),
      formed: bootstrap,
      takenBack,
    },
    members,
    unconfirmed,
    warnings: [
      ...hosts.flatMap(([host, hostState]) =>
        otherCas(cluster, hostState, generations).map(({ fingerprint }) =>
          warningOn(host, {
            message: `this host trusts a CA that most hosts lack, which is left out: SHA-256 ${fingerprint}`,
            next: 'unless a CA rotation was interrupted, find out who has changed the host',
          }),
        ),
      ),
      ...warnings,
    ],
  }
}

/**
 * The number of hosts of which a majority must agree. Uses etcd's member count if it is higher, so that an incomplete
 * inventory cannot turn a few hosts into a majority. After a loss of quorum, only the surviving hosts count.
 */
function votingHostCount(cluster: Cluster, observed: ObservedState): number {
  const survivors = lastSurvivors(cluster, observed)
  return survivors?.length ?? Math.max(cluster.nodes.length, memberList(observed)?.length ?? 0)
}

/** Returns the hosts that still have the cluster, if they are no majority and have no quorum. */
export function lastSurvivors(cluster: Cluster, observed: ObservedState): NodeName[] | undefined {
  const hosts = reachedHosts(observed).filter(([, hostState]) => hostState.formed !== undefined)
  const isMajority = hosts.length >= quorumOf(Math.max(cluster.nodes.length, memberList(observed)?.length ?? 0))
  return isMajority || hosts.some(([, hostState]) => isHealthy(hostState)) ? undefined : hosts.map(([host]) => host)
}

function noMajority(cluster: Cluster, observed: ObservedState, what: string): DeployError {
  const hostCount = votingHostCount(cluster, observed)
  return refusedError({
    code: 'hosts-disagree',
    message: `the cluster cannot be taken back, as fewer than ${quorumOf(hostCount)} of ${hostCount} hosts agree on ${what}`,
    tried: 'compare the files of the hosts',
    answered: `read: ${
      reachedHosts(observed)
        .map(([host]) => host)
        .join(', ') || 'no host'
    }`,
    next: `add all members to the inventory, and make their hosts reachable: ${suggest`status`}`,
  })
}

/** Returns the certificates of a host that a trusted CA has signed and whose keys are there. */
function leavesOn(
  cluster: Cluster,
  host: NodeName,
  hostState: ReachedHost,
  keys: ReadonlyMap<string, Secret | undefined> | undefined,
  generations: readonly TrustedCas[],
): HeldLeaf[] {
  const layout = layoutOf(cluster)
  const paths = {
    server: [layout.serverCert, layout.serverKey],
    peer: [layout.peerCert, layout.peerKey],
    client: [layout.adminCert, layout.adminKey],
  } as const
  return leafKinds.flatMap((kind) => {
    const [certificate] = certificatesInHostFile(hostState, paths[kind][0])
    const key = keys?.get(paths[kind][1])
    if (certificate === undefined || key === undefined) return []
    const leaf = {
      name: kind === 'client' ? hostAdminName(host) : memberLeafName(cluster, host),
      kind,
      certificate,
      key,
    }
    return generations.some((cas) => signedBy(certificate, cas[kind])) && hasKey(leaf) ? [leaf] : []
  })
}

function hasKey({ certificate, key }: HeldLeaf): boolean {
  try {
    return matchesKey(certificate, key)
  } catch {
    return false
  }
}

/**
 * Returns the client certificates for etcdctl. The controller's own is lost, so it uses one of the hosts' until it can
 * issue another. If each host has a certificate of its own, those with the same subject are kept too.
 */
function adminLeaves(hostLeaves: readonly HeldLeaf[]): HeldLeaf[] {
  const [chosen] = mostCommon(hostLeaves)
  if (chosen === undefined) return []
  const { serial, subject } = chosen.certificate
  const isShared = hostLeaves.filter(({ certificate }) => certificate.serial === serial).length > 1
  const withSameSubject = isShared ? [] : hostLeaves.filter(({ certificate }) => certificate.subject === subject)
  return [{ ...chosen, name: adminName }, ...withSameSubject]
}

/**
 * Chooses the most frequent among the copies of one certificate, which differ only after an interrupted renewal. Only
 * copies whose subject and SANs most hosts agree on count. Returns an empty list if there are none.
 */
function mostCommon(copies: readonly HeldLeaf[]): HeldLeaf[] {
  const namesOf = ({ certificate: { subject, dnsNames, ipAddresses } }: HeldLeaf): string =>
    JSON.stringify([subject, dnsNames, ipAddresses])
  const [withUsualNames = []] = byFrequency(copies, namesOf)
  const newestFirst = withUsualNames.toSorted(
    (a, b) => b.certificate.notBefore.getTime() - a.certificate.notBefore.getTime(),
  )
  const [identical = []] = byFrequency(newestFirst, ({ certificate }) => certificate.fingerprint)
  return withUsualNames.length > copies.length / 2 ? identical.slice(0, 1) : []
}

/**
 * Merges the revocation lists of the hosts. A revocation cannot be undone, so it is `proven` only by a CA's signature
 * or a majority. Without either, it is `denied` if a majority lacks it or a member uses the certificate. Otherwise too
 * few hosts were read to decide, and it stays as `unconfirmed`.
 */
async function revocationsOn(
  cluster: Cluster,
  observed: ObservedState,
  crlSigners: readonly Certificate[],
  leaves: readonly HeldLeaf[],
): Promise<Pick<PkiOnHosts, 'unconfirmed' | 'warnings'> & { revoked: Revocation[] }> {
  const read = reachedHosts(observed).flatMap(([host, hostState]) => {
    const crl = revocationListOn(hostState, layoutOf(cluster).clientCrl)
    return crl === undefined ? [] : [{ host, ...crl }]
  })
  const lists = await Promise.all(
    read.map(async ({ host, der, revoked }) => ({
      host,
      revoked: revoked.filter(({ serial }) => /^[\dA-F]{1,64}$/.test(serial)),
      isSigned: (await Promise.all(crlSigners.map((ca) => crlSignedBy(der, ca).catch(() => false)))).includes(true),
    })),
  )
  const quorum = quorumOf(votingHostCount(cluster, observed))
  const verdictOf = ({ serial }: Revocation): 'proven' | 'denied' | 'unconfirmed' => {
    const holders = lists.filter(({ revoked }) => revoked.some((each) => each.serial === serial))
    if (holders.length >= quorum || holders.some(({ isSigned }) => isSigned)) return 'proven'
    const isInUse = leaves.some(({ certificate }) => certificate.serial === serial)
    return isInUse || lists.length - holders.length >= quorum ? 'denied' : 'unconfirmed'
  }
  const all = lists.flatMap(({ revoked }) => revoked)
  return {
    revoked: all.filter((each) => verdictOf(each) !== 'denied'),
    unconfirmed: [...new Set(all.filter((each) => verdictOf(each) === 'unconfirmed').map(({ serial }) => serial))],
    warnings: lists.flatMap(({ host, revoked }) => {
      const denied = revoked.filter((each) => verdictOf(each) === 'denied').map(({ serial }) => serial)
      if (denied.length === 0) return []
      return warningOn(host, {
        message: `no known CA has signed these revocations of this host, and most hosts lack them, so they are left out: ${denied.slice(0, 20).join(', ')}`,
        next: [
          `if a revocation was interrupted, repeat it afterwards: ${suggest`certs revoke SERIAL`}`,
          'otherwise find out who has changed the host',
        ],
      })
    }),
  }
}

/**
 * etcd-deploy reserves a common name for peer certificates. Returns `issued` if certificates have it, and `required` if
 * the peer port also admits only that name. One host that requires it is enough, if most peer certificates have it.
 */
function peerNameOf(
  cluster: Cluster,
  hosts: readonly ReachedHost[],
  leaves: readonly HeldLeaf[],
): PeerNameStage | undefined {
  const reserved = reservedPeerName(cluster.name)
  const hasReservedName = leaves
    .filter(({ kind }) => kind === 'peer')
    .map(({ certificate }) => certificate.name.cn === reserved)
  const isRequired = hosts.some(
    ({ files }) => envValues(files.get(layoutOf(cluster).env)?.text ?? '')['ETCD_PEER_CERT_ALLOWED_CN'] === reserved,
  )
  if (!hasReservedName.includes(true)) return undefined
  return isRequired && hasReservedName.filter(Boolean).length > hasReservedName.length / 2 ? 'required' : 'issued'
}
