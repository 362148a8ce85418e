import { memberEnv } from '#deployed/member-env.ts'
import { isDependency } from '#deployed/service/unit-lines.ts'
import { leafNames } from '#desired/certificate-requests.ts'
import { protectedNode } from '#desired/protections.ts'
import { isOn, protectionsIn } from '#etcd/settings/protections.ts'
import { proxyVariables } from '#etcd/settings/proxies.ts'
import { chainOf, revokedAt, trustedAt, type Port } from '#found/admission.ts'
import type { FoundEtcd } from '#found/etcd.ts'
import { readSettings } from '#found/settings.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { namesHost } from '#pki/names-host.ts'
import { keepIpc } from '../inventory/service-of.ts'
import { versionOf, type SurveyedMember } from '../survey/survey.ts'
import type { Authority, Running } from './effects.ts'

export type ReadMember = SurveyedMember & { etcd: FoundEtcd }

/** What `pki/` has after the certificates are imported. */
export interface FuturePki {
  trusted: Record<Port, readonly Authority[]>
  revoked: readonly string[]
  canIssue: boolean
}

export function runningNow(member: ReadMember): Running {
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
      return [present, ...intermediates.map(({ subject }) => `"${subject}"`)].join(', with ')
    }),
  }
}

/** Reads the settings from the environment that the conversion will write, so that mistakes in converting them show. */
export function runningLater(all: Cluster, node: Node, now: ReadMember, pki: FuturePki): Running {
  const cluster = clusterOn(all, node)
  const { version, service } = cluster
  const context = { state: 'existing', token: '', architecture: 'amd64', unit: '', trust: [] } as const
  // The conversion turns on no protection.
  const pending = protectionsIn(version).filter((protection) => !isOn(protection, now.etcd.settings))
  const converted = protectedNode(cluster, node, pending, now.etcd.settings)
  const environment = Object.entries(memberEnv(cluster, converted, context).environment).map((pair) => pair.join('='))
  const { settings } = readSettings({ arguments: [], environment, config: undefined, version }, () => undefined)
  const { gomaxprocs, dropIn } = service
  const ownPeers = new Set(revokedAt(now.etcd, 'peer')?.map(({ serial }) => serial))
  return {
    version,
    settings,
    account: `${service.user}:${service.group}`,
    limits: [
      ...dropIn.filter((line) => line !== keepIpc && !isDependency(line) && !now.etcd.directives?.includes(line)),
      ...(gomaxprocs === undefined ? [] : [`Environment=GOMAXPROCS=${gomaxprocs}`]),
    ],
    proxies: proxyVariables.filter((name) => !/^no_/i.test(name) && dropIn.some((line) => line.includes(`${name}=`))),
    trusted: pki.trusted,
    // Both ports get one list. A revoked client was never a peer, so that changes nothing for peers.
    revoked: { client: pki.revoked, peer: pki.revoked.filter((serial) => ownPeers.has(serial)) },
    presents: byPort((port) => {
      const [leaf] = chainOf(now.etcd, port)
      const needed = leafNames(cluster, node, { addresses: [] }, port === 'peer' ? 'peer' : 'server')
      const lacking = leaf === undefined || !pki.canIssue ? [] : needed.filter((name) => !namesHost(leaf, name))
      return lacking.length === 0 ? present : `a new one, which names ${lacking.join(', ')}`
    }),
  }
}

const present = 'the present one'

function byPort<T>(of: (port: Port) => T): Record<Port, T> {
  return { client: of('client'), peer: of('peer') }
}
