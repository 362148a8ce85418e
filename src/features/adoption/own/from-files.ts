import { layoutOf } from '#deployed/layout.ts'
import { writerOf } from '#deployed/service/written-by.ts'
import { leafRequests, unsettledAddresses } from '#desired/certificate-requests.ts'
import type { Raw } from '#editing/answers.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import { backupOptionsOn } from '#features/backups/api.ts'
import { defaultTokenTtl } from '#inventory/auth-names.ts'
import { defaultCaYears, longLeafDays } from '#inventory/lifetimes.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { isAddress } from '#inventory/network/address.ts'
import { isLoopback } from '#inventory/network/urls.ts'
import { certificatesInHostFile } from '#observe/certificates-in.ts'
import type { ReachedHost } from '#observe/state.ts'
import type { Certificate } from '#pki/certificate.ts'
import { lifetimeMs } from '#pki/reissue.ts'
import { withoutDefaults, type Agreement } from './agreement.ts'
import { withMetricsPortKey } from './metrics-port.ts'

type Hosts = ReadonlyMap<NodeName, ReachedHost>

/**
 * Completes the inventory `raw`, which is being rebuilt from the hosts because the original is lost. `raw` and
 * `cluster` have what the units tell; this adds what other files tell, such as certificates and backup jobs.
 * `agreement` picks the value that most hosts have.
 */
export function completeFromFiles(raw: Raw, cluster: Cluster, hosts: Hosts, agreement: Agreement): Raw {
  const layout = layoutOf(cluster)
  const hostStates = [...hosts.values()]
  const majorityValue = <T>(key: string, pick: (hostState: ReachedHost) => T): T | undefined =>
    agreement.ofMost(key, hostStates.map(pick))
  const adminGroup = majorityValue('service.adminGroup', ({ files }) => files.get(layout.adminCa)?.group)
  // etcd-deploy records checksums only for the binaries that it has installed itself.
  const isPreinstalled = majorityValue('binaries', ({ files }) => !files.has(layout.binarySums))
  const { tls, sans } = certificateOptions(cluster, hosts, agreement)
  const nodes = Object.entries(raw['nodes'] as Record<string, Raw>).map(([name, node]) => [
    name,
    { ...node, ...(sans.has(name) && { sans: sans.get(name) }) },
  ])
  const tokenTtl = majorityValue('auth.tokenTtl', ({ files }) => {
    const { DEPLOYED_TOKEN_KEY: key, ETCD_AUTH_TOKEN: token = '' } = envValues(files.get(layout.env)?.text ?? '')
    // The token setting counts only if etcd-deploy has installed the key for it.
    return key && /,ttl=([\w.]+)$/.exec(token)?.[1]
  })
  return {
    ...withMetricsPortKey({ ...raw, nodes: Object.fromEntries(nodes) }, cluster),
    ...withoutDefaults({
      tls: withoutDefaults({ ...(raw['tls'] as Raw), ...tls }),
      service: withoutDefaults({ ...(raw['service'] as Raw), adminGroup }, { adminGroup: 'etcd-admin' }),
      binaries: isPreinstalled === true ? { installed: cluster.paths.bin } : undefined,
      backup: backupOf(cluster, hostStates, agreement),
      // A token key shows that the inventory had `auth`, so write `auth: {}` even if the lifetime is the default.
      auth: tokenTtl && (withoutDefaults({ tokenTtl }, { tokenTtl: defaultTokenTtl }) ?? {}),
    }),
  }
}

function backupOf(cluster: Cluster, hosts: readonly ReachedHost[], agreement: Agreement): Raw | false | undefined {
  const all = hosts.map((hostState) => backupOptionsOn(cluster, hostState))
  const withoutCopying = agreement.ofMost(
    'backup',
    all.map((backup) => backup && { ...backup, copyWith: undefined, secrets: undefined }),
  )
  // `copyWith` runs as a program on every host, so all hosts must agree on it, not only most.
  const copying = agreement.ofAll(
    'backup.copyWith',
    all.map((backup) => (backup ? withoutDefaults({ copyWith: backup.copyWith, secrets: backup.secrets }) : undefined)),
  )
  return withoutCopying && withoutDefaults({ ...withoutCopying, ...copying })
}

/**
 * Derives the `tls` options from the hosts' certificates, so that renewed ones will be like them. `sans` has the
 * additional names that only some nodes have.
 */
function certificateOptions(
  cluster: Cluster,
  hosts: Hosts,
  agreement: Agreement,
): { tls: Raw; sans: Map<NodeName, string[]> } {
  const layout = layoutOf(cluster)
  const hostCertificates = [...hosts].flatMap(([name, hostState]) => {
    const [leaf] = certificatesInHostFile(hostState, layout.serverCert)
    const [ca] = certificatesInHostFile(hostState, layout.adminCa)
    return leaf === undefined || ca === undefined
      ? []
      : [{ name, leaf, ca, revision: writerOf(hostState.files.get(layout.env)?.text ?? '')?.revision ?? 0 }]
  })
  if (cluster.tls.mode === 'off' || hostCertificates.length === 0) return { tls: {}, sans: new Map() }
  // A certificate that all members share has the cluster's name as its common name, instead of the node's.
  const isShared = hostCertificates.every(
    ({ leaf }) => leaf.name.cn === cluster.name && leaf.name.cn !== hostCertificates[0]?.name,
  )
  const hasAddresses =
    hostCertificates.some(({ leaf }) => leaf.ipAddresses.some(isLoopback)) ||
    cluster.nodes.some(({ peer }) => isAddress(peer.address))
  const options = agreement.ofMost(
    'tls',
    hostCertificates.map(({ leaf, ca, revision }) => optionsOf(leaf, ca, revision)),
  )
  const adjustedCluster = { ...cluster, tls: { ...cluster.tls, ...(!hasAddresses && { ipAddresses: false as const }) } }
  // Names that etcd-deploy would not put into a certificate by itself must come from `sans`. Floating addresses do not
  // count.
  const requests = leafRequests(adjustedCluster, hosts).filter(({ kind }) => kind === 'server')
  const floatingAddresses = unsettledAddresses(cluster, hosts)
  const extraNames = hostCertificates.map(({ name, leaf }) => {
    const automaticNames = [
      ...floatingAddresses,
      ...requests.filter((request) => isShared || request.name === name).flatMap(namesIn),
    ]
    return [name, namesIn(leaf).filter((san) => !automaticNames.includes(san))] as const
  })
  const common = (extraNames[0]?.[1] ?? []).filter((san) => extraNames.every(([, names]) => names.includes(san)))
  const nodeNames = extraNames.map(([name, names]) => [name, names.filter((san) => !common.includes(san))] as const)
  return {
    tls: {
      ...options,
      ...(isShared && { certificates: 'shared' }),
      ...(!hasAddresses && { ipAddresses: false }),
      ...(common.length > 0 && { sans: common }),
    },
    sans: new Map(nodeNames.filter(([, names]) => names.length > 0)),
  }
}

/**
 * Derives the `tls` options from one host's certificate. The subject and lifetimes count only with a CA of etcd-deploy,
 * as another CA may have chosen them. A certificate that expires with its CA may have been shortened, so its lifetime
 * is ignored. `formatRevision` tells which release of etcd-deploy wrote the host's files.
 */
function optionsOf(leaf: Certificate, ca: Certificate, formatRevision: number): Raw | undefined {
  const { cn: _, ...subject } = leaf.name
  const isOurs = ca.name.cn?.startsWith('etcd CA ') === true
  const options = {
    key: leaf.key,
    ...(isOurs && {
      subject: withoutDefaults(subject),
      leafDays: leaf.notAfter < ca.notAfter ? Math.round(lifetimeMs(leaf) / 86_400_000) : undefined,
      caYears: ca.notAfter.getUTCFullYear() - ca.notBefore.getUTCFullYear(),
    }),
  }
  // Version 1 of etcd-deploy made CAs of ten years and certificates of one year by default. These lifetimes are left
  // out of the inventory too, so that such a cluster gets today's defaults.
  const defaultLeafDays = [longLeafDays, undefined, ...(formatRevision < firstLongRevision ? [365] : [])]
  const hasOldDefaults = options.caYears === 10 && defaultLeafDays.includes(options.leafDays)
  const byDefault = hasOldDefaults
    ? { leafDays: options.leafDays, caYears: 10 }
    : { leafDays: longLeafDays, caYears: defaultCaYears }
  return withoutDefaults(options, { key: 'ecdsa-p256', ...byDefault })
}

/** The first revision of the files' format with which certificates last `longLeafDays` by default. */
const firstLongRevision = 11

function namesIn({ dnsNames, ipAddresses }: { dnsNames: readonly string[]; ipAddresses: readonly string[] }): string[] {
  return [...dnsNames, ...ipAddresses]
}
