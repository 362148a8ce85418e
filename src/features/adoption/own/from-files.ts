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
import type { ReachedHost } from '#observe/state.ts'
import type { Certificate } from '#pki/certificate.ts'
import { lifetimeMs } from '#pki/reissue.ts'
import { certificatesIn } from '#preflight/certificates/pki-match.ts'
import { withoutDefaults, type Agreement } from './agreement.ts'

type Hosts = ReadonlyMap<NodeName, ReachedHost>

/** Adds what the other files of the hosts tell to the inventory `raw`, which describes `cluster`. */
export function withFiles(raw: Raw, cluster: Cluster, hosts: Hosts, agreement: Agreement): Raw {
  const at = layoutOf(cluster)
  const ons = [...hosts.values()]
  const most = <T>(key: string, of: (on: ReachedHost) => T): T | undefined => agreement.ofMost(key, ons.map(of))
  const adminGroup = most('service.adminGroup', ({ files }) => files.get(at.adminCa)?.group)
  const isInstalled = most('binaries', ({ files }) => !files.has(at.binarySums))
  const { tls, sans } = certificateOptions(cluster, hosts, agreement)
  const nodes = Object.entries(raw['nodes'] as Record<string, Raw>).map(([name, node]) => [
    name,
    { ...node, ...(sans.has(name) && { sans: sans.get(name) }) },
  ])
  const ttl = most('auth.tokenTtl', ({ files }) => {
    const { DEPLOYED_TOKEN_KEY: key, ETCD_AUTH_TOKEN: token = '' } = envValues(files.get(at.env)?.text ?? '')
    return key && /,ttl=([\w.]+)$/.exec(token)?.[1]
  })
  return {
    ...raw,
    nodes: Object.fromEntries(nodes),
    ...withoutDefaults({
      tls: withoutDefaults({ ...(raw['tls'] as Raw), ...tls }),
      service: withoutDefaults({ ...(raw['service'] as Raw), adminGroup }, { adminGroup: 'etcd-admin' }),
      binaries: isInstalled === true ? { installed: cluster.paths.bin } : undefined,
      backup: backupOf(cluster, ons, agreement),
      auth: ttl && (withoutDefaults({ tokenTtl: ttl }, { tokenTtl: defaultTokenTtl }) ?? {}),
    }),
  }
}

function backupOf(cluster: Cluster, hosts: readonly ReachedHost[], agreement: Agreement): Raw | false | undefined {
  const all = hosts.map((on) => backupOptionsOn(cluster, on))
  const plain = agreement.ofMost(
    'backup',
    all.map((backup) => backup && { ...backup, copyWith: undefined, secrets: undefined }),
  )
  const copies = agreement.ofAll(
    'backup.copyWith',
    all.map((backup) => (backup ? withoutDefaults({ copyWith: backup.copyWith, secrets: backup.secrets }) : undefined)),
  )
  return plain && withoutDefaults({ ...plain, ...copies })
}

/** Returns the options with which the next certificates are like the present ones, and the further names of each node. */
function certificateOptions(
  cluster: Cluster,
  hosts: Hosts,
  agreement: Agreement,
): { tls: Raw; sans: Map<NodeName, string[]> } {
  const at = layoutOf(cluster)
  const held = [...hosts].flatMap(([name, on]) => {
    const [[leaf], [ca]] = [certificatesIn(on, at.serverCert), certificatesIn(on, at.adminCa)]
    return leaf === undefined || ca === undefined
      ? []
      : [{ name, leaf, ca, revision: writerOf(on.files.get(at.env)?.text ?? '')?.revision ?? 0 }]
  })
  if (cluster.tls.mode === 'off' || held.length === 0) return { tls: {}, sans: new Map() }
  const isShared = held.every(({ leaf }) => leaf.name.cn === cluster.name && leaf.name.cn !== held[0]?.name)
  const hasAddresses =
    held.some(({ leaf }) => leaf.ipAddresses.some(isLoopback)) ||
    cluster.nodes.some(({ peer }) => isAddress(peer.address))
  const options = agreement.ofMost(
    'tls',
    held.map(({ leaf, ca, revision }) => optionsOf(leaf, ca, revision)),
  )
  const each = { ...cluster, tls: { ...cluster.tls, ...(!hasAddresses && { ipAddresses: false as const }) } }
  const requests = leafRequests(each, hosts).filter(({ kind }) => kind === 'server')
  const unsettled = unsettledAddresses(cluster, hosts)
  const further = held.map(({ name, leaf }) => {
    const usual = [...unsettled, ...requests.filter((request) => isShared || request.name === name).flatMap(namesIn)]
    return [name, namesIn(leaf).filter((san) => !usual.includes(san))] as const
  })
  const common = (further[0]?.[1] ?? []).filter((san) => further.every(([, names]) => names.includes(san)))
  const own = further.map(([name, names]) => [name, names.filter((san) => !common.includes(san))] as const)
  return {
    tls: {
      ...options,
      ...(isShared && { certificates: 'shared' }),
      ...(!hasAddresses && { ipAddresses: false }),
      ...(common.length > 0 && { sans: common }),
    },
    sans: new Map(own.filter(([, names]) => names.length > 0)),
  }
}

/** Another CA may have chosen the subject and the lifetimes. A certificate ends early if its CA does. */
function optionsOf(leaf: Certificate, ca: Certificate, revision: number): Raw | undefined {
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
  // Version 1 made CAs of ten years and certificates of one year by default. Such a cluster gets today's defaults.
  const byDefault =
    options.caYears === 10 &&
    [longLeafDays, undefined, ...(revision < firstLongRevision ? [365] : [])].includes(options.leafDays)
      ? { leafDays: options.leafDays, caYears: 10 }
      : { leafDays: longLeafDays, caYears: defaultCaYears }
  return withoutDefaults(options, { key: 'ecdsa-p256', ...byDefault })
}

/** The revision of the files on hosts since which certificates are long by default. */
const firstLongRevision = 11

function namesIn({ dnsNames, ipAddresses }: { dnsNames: readonly string[]; ipAddresses: readonly string[] }): string[] {
  return [...dnsNames, ...ipAddresses]
}
