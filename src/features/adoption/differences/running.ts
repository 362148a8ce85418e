import { memberEnv } from '#deployed/member-env.ts'
import { isDependency } from '#deployed/service/unit-lines.ts'
import { leafNames } from '#desired/certificate-requests.ts'
import { protectedNode } from '#desired/protections.ts'
import { isOn, protectionsIn } from '#etcd/settings/protections.ts'
import { proxyVariables } from '#etcd/settings/proxies.ts'
import { chainOf, revokedAt, trustedAt, type Port } from '#found/admission.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import { readSettings } from '#found/settings.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { namesHost } from '#pki/names-host.ts'
import { keepIpc } from '../inventory/service-of.ts'
import { versionOf, type SurveyedMember } from '../survey/survey.ts'
import type { CaIdentity, EffectiveMember } from './effects.ts'

/** A member whose process was found and read on its host. */
export type ReadMember = SurveyedMember & { etcd: UnmanagedEtcd }

/** What `pki/` has after the certificates are imported. */
export interface FuturePki {
  trusted: Record<Port, readonly CaIdentity[]>
  revoked: readonly string[]
  canIssue: boolean
}

/** Describes a member as another tool runs it now, for a comparison with how etcd-deploy will run it. */
export function asRunningMember(member: ReadMember): EffectiveMember {
  const { entry, etcd } = member
  const { settings, dataDir, walDir, account, tuning } = etcd
  return {
    version: versionOf(member) ?? '',
    settings: {
      ...settings,
      name: entry.name,
      'data-dir': dataDir,
      ...(walDir !== undefined && { 'wal-dir': walDir }),
      'advertise-client-urls': entry.clientUrls.join(','),
    },
    account,
    limits: tuning,
    proxies: etcd.proxies ?? [],
    trusted: byPort((port) => trustedAt(etcd, port)),
    revoked: byPort((port) => revokedAt(etcd, port)?.map(({ serial }) => serial) ?? []),
    presents: byPort((port) => {
      const intermediates = chainOf(etcd, port).filter(({ subject, issuer }, index) => index > 0 && subject !== issuer)
      return [currentCertificate, ...intermediates.map(({ subject }) => `"${subject}"`)].join(', with ')
    }),
  }
}

/**
 * Describes the same member as etcd-deploy will run it. Reads the settings from the environment that the conversion
 * will write, so that a mistake in translating them shows as a difference.
 */
export function asConvertedMember(all: Cluster, node: Node, member: ReadMember, pki: FuturePki): EffectiveMember {
  const cluster = clusterOn(all, node)
  const { version, service } = cluster
  // These values affect none of the settings that are compared.
  const context = { state: 'existing', token: '', architecture: 'amd64', unit: '', trust: [] } as const
  // Protections are safety flags that etcd-deploy turns on by default. The conversion turns on none that is off now.
  const protectionsOff = protectionsIn(version).filter((protection) => !isOn(protection, member.etcd.settings))
  const converted = protectedNode(cluster, node, protectionsOff, member.etcd.settings)
  const environment = Object.entries(memberEnv(cluster, converted, context).environment).map((pair) => pair.join('='))
  const { settings } = readSettings({ arguments: [], environment, config: undefined, version }, () => undefined)
  const { gomaxprocs, dropIn } = service
  const revokedPeers = new Set(revokedAt(member.etcd, 'peer')?.map(({ serial }) => serial))
  return {
    version,
    settings,
    account: `${service.user}:${service.group}`,
    limits: [
      // Only limits count here. Dependencies and the other lines of the old unit are compared elsewhere.
      ...dropIn.filter((line) => line !== keepIpc && !isDependency(line) && !member.etcd.directives?.includes(line)),
      ...(gomaxprocs === undefined ? [] : [`Environment=GOMAXPROCS=${gomaxprocs}`]),
    ],
    proxies: proxyVariables.filter((name) => !/^no_/i.test(name) && dropIn.some((line) => line.includes(`${name}=`))),
    trusted: pki.trusted,
    // Both ports get the same revocation list. A revoked client certificate was never used by a peer, so it is no
    // difference for peers.
    revoked: { client: pki.revoked, peer: pki.revoked.filter((serial) => revokedPeers.has(serial)) },
    presents: byPort((port) => {
      const [leaf] = chainOf(member.etcd, port)
      const needed = leafNames(cluster, node, { addresses: [] }, port === 'peer' ? 'peer' : 'server')
      const missingNames = leaf === undefined || !pki.canIssue ? [] : needed.filter((name) => !namesHost(leaf, name))
      return missingNames.length === 0 ? currentCertificate : `a new one, which names ${missingNames.join(', ')}`
    }),
  }
}

const currentCertificate = 'the present one'

function byPort<T>(of: (port: Port) => T): Record<Port, T> {
  return { client: of('client'), peer: of('peer') }
}
