import { dirname } from 'node:path/posix'

import { suggest, suggestAsIs } from '#base/suggest.ts'
import { hiddenBy } from '#deployed/service/sandbox.ts'
import { flagIn } from '#etcd/releases/flag-defaults.ts'
import { atLeast, sameSeries } from '#etcd/releases/versions.ts'
import { readValue } from '#etcd/settings/setting-values.ts'
import { issuerOf, leafOf, revokedAt } from '#found/admission.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { peerUrl } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { mountInsteadOfLink } from '#preflight/paths.ts'
import { normalizedAdvertisedUrls, flagEffect } from '../differences/effects.ts'
import type { ReadMember } from '../differences/running.ts'
import { versionOf } from '../survey/survey.ts'
import type { Obstacle } from './obstacles.ts'

type UnkeptSetting = Omit<Obstacle, 'member'>

/**
 * Lists the settings of a member that etcd-deploy cannot keep in a conversion, in which it takes the member over from
 * another tool and runs it in a new systemd unit. Unlike other differences, the user cannot accept these: the member
 * would lose its data, its peers or a protection.
 */
export function unkeptSettings(cluster: Cluster, node: Node, member: ReadMember): Obstacle[] {
  const all = [
    releaseMismatch,
    misplacedDirectories,
    hiddenTargets,
    peerUrlMismatch,
    unsupportedValues,
    unreadableFiles,
    outgoingCertificate,
    unknownIssuer,
    tokenKeys,
  ].flatMap((find) => find(member, cluster, node))
  return all.map((each) => ({ member: member.entry.name || member.entry.id, ...each }))
}

/** Reports a minor version other than the inventory's. Another check reports a release before 3.3. */
function releaseMismatch(member: ReadMember, { version }: Cluster): UnkeptSetting[] {
  const running = versionOf(member) ?? version
  if (sameSeries(running, version) || !atLeast(running, '3.3')) return []
  return [
    {
      message: `it runs etcd ${running}, but the inventory has ${version}`,
      next: `set version to the running release; after the conversion, change it with ${suggest`upgrade`}`,
    },
  ]
}

function misplacedDirectories({ etcd }: ReadMember, cluster: Cluster, node: Node): UnkeptSetting[] {
  const { data, wal } = clusterOn(cluster, node).paths
  const moveAdvice = (what: string, flag: string, from: string, to: string): UnkeptSetting => ({
    message: `its ${what} is in ${from}, where the unit of etcd-deploy cannot use it`,
    next: `on one member at a time: stop etcd, move that directory to ${to}, set --${flag} to it, and start etcd`,
  })
  const { dataDir, walDir } = etcd
  const isWalKept = walDir === undefined || [wal, `${wal}/member`].includes(walDir)
  return [
    ...(dataDir === data ? [] : [moveAdvice('data', 'data-dir', dataDir, data)]),
    ...(isWalKept ? [] : [moveAdvice('log (WAL)', 'wal-dir', walDir, wal ?? `${data}/member/wal`)]),
  ]
}

/** Reports a symbolic link above the data that leads into a directory which the sandbox of the new unit hides. */
function hiddenTargets({ etcd: { links = [] } }: ReadMember, cluster: Cluster, node: Node): UnkeptSetting[] {
  const { data, wal } = clusterOn(cluster, node).paths
  return [...new Map(links.map(({ path, target }) => [path, target]))].flatMap(([path, target]) => {
    const hidingSetting = hiddenBy(target)
    // The link's path comes from the host and goes into a suggested command, so it must be a prefix of the inventory's.
    const isAncestor = path !== '' && [data, wal].some((directory) => directory?.startsWith(`${path}/`))
    if (!isAncestor || hidingSetting === undefined) return []
    const isOverridden = cluster.service.dropIn.some((each) => each.startsWith(`${hidingSetting}=`))
    if (isOverridden) return []
    return {
      message: `${path} is a symbolic link to ${target}, which the unit of etcd-deploy hides (${hidingSetting})`,
      next: `mount the same files there instead; as root on ${node.name}: ${mountInsteadOfLink(path, data)}`,
    }
  })
}

/** Reports a peer URL that differs from the inventory's. Other checks report a wrong scheme or several URLs. */
function peerUrlMismatch({ entry }: ReadMember, cluster: Cluster, node: Node): UnkeptSetting[] {
  const [url = '', ...others] = entry.peerUrls
  const desired = peerUrl(cluster, node).replace(/^https?/, url.startsWith('https:') ? 'https' : 'http')
  if (others.length > 0 || normalizedAdvertisedUrls(url) === normalizedAdvertisedUrls(desired)) return []
  return [
    {
      message: `the other members know it as ${url}, but etcd-deploy needs ${desired}`,
      next: `make sure that it listens there, then: etcdctl member update ${entry.id} --peer-urls=${desired}`,
    },
  ]
}

/**
 * Reports flag values that the inventory cannot express. If the inventory sets the flag, that is the user's choice, and
 * is reported only as a difference.
 */
function unsupportedValues({ etcd }: ReadMember, { version }: Cluster, node: Node): UnkeptSetting[] {
  return Object.entries(etcd.settings).flatMap(([name, value]) => {
    const flag = flagIn(name, version)
    // Skip the flags that etcd-deploy sets itself (`owned`), or that no inventory may set (`refused`).
    if (flag === undefined || flag.owned !== undefined || flag.refused !== undefined || name in node.settings) return []
    const read = readValue(flag, value, version)
    // The value is valid in an inventory, or it equals etcd's default and need not be set.
    if ('value' in read || flagEffect(name, value, version).key === flagEffect(name, undefined, version).key) return []
    return [
      {
        message: `it runs with a value of ${name} that etcd-deploy cannot set: it ${read.message}`,
        next: `choose another value in the inventory: settings: { '${name}': … }`,
      },
    ]
  })
}

function unreadableFiles({ etcd }: ReadMember): UnkeptSetting[] {
  const portsWithUnreadableCrl = (['client', 'peer'] as const).filter((port) => revokedAt(etcd, port) === undefined)
  return [
    ...portsWithUnreadableCrl.map((port) => ({
      message: `its revocation list ${etcd.settings[`${port}-crl-file`]} cannot be read`,
      next: 'restore that file, in PEM or DER',
    })),
    // A configuration file that could be read has been replaced by its settings.
    ...(etcd.settings['config-file'] === undefined
      ? []
      : [
          {
            message: 'its configuration file is missing or is no valid YAML, so its settings are unknown',
            next: `restore the file with which it was started, delete the inventory, and run ${suggestAsIs`adopt ADDRESS`} again`,
          },
        ]),
  ]
}

function outgoingCertificate({ etcd }: ReadMember): UnkeptSetting[] {
  const usages = leafOf(etcd, 'peer')?.usages ?? []
  const isUsable = usages.length === 0 || usages.includes('clientAuth') || usages.includes('any')
  if (isUsable || etcd.settings['peer-client-cert-file'] === undefined) return []
  return [
    {
      message:
        'it connects to its peers with a certificate of its own (peer-client-cert-file), but etcd-deploy has one for both directions',
      next: 'replace peer-cert-file by a certificate with the usages serverAuth and clientAuth; etcd reads it without a restart',
    },
  ]
}

/**
 * Reports that the CA of the server certificate was not found. The conversion would create one that no client trusts.
 */
export function unknownIssuer({ etcd }: ReadMember, { tls }: Cluster): UnkeptSetting[] {
  const server = leafOf(etcd, 'client')
  if (tls.mode === 'off' || server === undefined || issuerOf(etcd) !== undefined) return []
  return [
    {
      message: `the CA of its server certificate, "${server.issuer}", was not found on its host`,
      next: `put the certificate of that CA, in a file of its own, into ${dirname(etcd.settings['cert-file'] ?? '')} on each host`,
    },
  ]
}

/**
 * Finds token keys that the converted member could not read. The new unit has another working directory and hides some
 * directories of the host, and a new account cannot read the private key.
 */
function tokenKeys({ etcd }: ReadMember, { service }: Cluster, { settings }: Node): UnkeptSetting[] {
  const keys = [...(settings['auth-token'] ?? '').matchAll(/(?:pub|priv)-key=([^,]+)/g)].map(([, file = '']) => file)
  const isHidden = (file: string): boolean => {
    const hidingSetting = hiddenBy(file)
    return hidingSetting !== undefined && !service.dropIn.some((each) => each.startsWith(`${hidingSetting}=`))
  }
  const isOfOtherAccount = (file: string): boolean =>
    !etcd.account.startsWith(`${service.user}:`) &&
    etcd.settings['auth-token']?.split(',').includes(`priv-key=${file}`) === true
  const unreadableKeys = keys.filter((file) => !file.startsWith('/') || isHidden(file) || isOfOtherAccount(file))
  if (unreadableKeys.length === 0) return []
  return [
    {
      message: `it reads ${unreadableKeys.join(' and ')} for auth-token, which the unit of etcd-deploy could not read there`,
      next: `copy the keys to /etc/etcd-keys on each host, readable by ${service.user} (useradd --system ${service.user}, if it is new), and set their paths in auth-token in the inventory`,
    },
  ]
}
