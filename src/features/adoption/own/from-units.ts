import { dirname } from 'node:path/posix'

import type { Raw } from '#editing/answers.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import { minorSeries } from '#etcd/releases/versions.ts'
import { flagIn } from '#etcd/settings/flag-defaults.ts'
import { withProtections } from '#etcd/settings/protections.ts'
import { isLoopback, isWildcard } from '#inventory/network/urls.ts'
import { defaultPaths } from '#inventory/paths/path-presets.ts'
import { reservedPeerName } from '#pki/peer-name.ts'
import { commonEntries } from '../inventory/inventory-of.ts'
import { readable } from '../inventory/kept-settings.ts'
import { nodeOf } from '../inventory/node-of.ts'
import { oldestRelease } from '../inventory/valid-inventory.ts'
import { withoutDefaults, type Agreement } from './agreement.ts'
import type { OwnUnit } from './units.ts'

export interface OwnMember {
  entry: MemberEntry
  /** The address that SSH uses. */
  address: string
  /** Undefined if its host was not read. */
  unit: OwnUnit | undefined
}

/** The part of the inventory that the units and environment files tell. It is enough to read the rest. */
export function inventoryOfUnits(cluster: string, members: readonly OwnMember[], agreement: Agreement): Raw {
  const units = members.flatMap(({ unit }) => unit ?? [])
  const most = <T>(key: string, of: (unit: OwnUnit) => T): T | undefined => agreement.ofMost(key, units.map(of))
  const version = most('version', (unit) => unit.version) ?? units[0]?.version ?? oldestRelease
  const settings = commonEntries(units.map((unit) => settingsOf(unit, version)))
  const directories = commonEntries(units.map(directoriesOf))
  const paths = {
    bin: most('paths.bin', ({ lines }) => dirname(lines['ExecStart'] ?? '')),
    config: most('paths.config', ({ lines }) => dirname(lines['EnvironmentFile'] ?? '')),
    ...directories,
  }
  const service = {
    name: most('service.name', (unit) => unit.service),
    user: most('service.user', ({ lines }) => lines['User']),
    group: most('service.group', ({ lines }) => lines['Group']),
    gomaxprocs: most('service.gomaxprocs', ({ environment }) => Number(environment['GOMAXPROCS']) || undefined),
    dropIn: agreement.ofAll(
      'service.dropIn',
      units.map(({ dropIn }) => (dropIn.length === 0 ? undefined : dropIn)),
    ),
  }
  const nodes = members.map((member): [string, Raw] => {
    const { unit } = member
    const own = unit && {
      paths: withoutDefaults(directoriesOf(unit), directories),
      settings: withoutDefaults(
        Object.fromEntries(Object.entries(settingsOf(unit, version)).filter(([flag]) => !(flag in settings))),
      ),
    }
    return [member.entry.name, { ...endpointsOf(member), ...withoutDefaults(own ?? {}) }]
  })
  return {
    cluster,
    version,
    nodes: Object.fromEntries(nodes),
    ...withoutDefaults({
      tls: most('tls.mode', tlsModeOf),
      settings: withoutDefaults(settings),
      paths: withoutDefaults(paths, defaultPaths(undefined)),
      service: withoutDefaults(service, { name: 'etcd', user: 'etcd', group: 'etcd' }),
    }),
  }
}

/** The member as its own settings describe it. */
export function entryOf({ settings }: OwnUnit, id = ''): MemberEntry {
  const urls = (flag: string): string[] => settings[flag]?.split(',') ?? []
  const [peerUrls, clientUrls] = [urls('initial-advertise-peer-urls'), urls('advertise-client-urls')]
  return { id, name: settings['name'] ?? '', peerUrls, clientUrls, isLearner: false }
}

function endpointsOf({ entry, address, unit }: OwnMember): Raw {
  const node = nodeOf({ entry, address, etcd: unit && { settings: unit.settings, root: '' } })
  const client = node['client'] as { listen?: string | string[]; advertise?: string[] } | undefined
  const listens = [client?.listen ?? []].flat()
  const [advertised] = client?.advertise ?? []
  // The other hosts save their backups through `client.address`.
  const isApart = listens.length > 0 && !listens.some((each) => isWildcard(each) || each === node['address'])
  return isApart && advertised !== undefined && !isLoopback(advertised)
    ? { ...node, client: { address: advertised, ...client } }
    : node
}

function directoriesOf({ settings }: OwnUnit): Record<string, unknown> {
  return withoutDefaults({ data: settings['data-dir'], wal: settings['wal-dir']?.replace(/\/member$/, '') }) ?? {}
}

/** Keeps a flag that only repeats etcd's default too, because a member without it would have to restart. */
function settingsOf({ cluster, settings, environment }: OwnUnit, version: string): Record<string, unknown> {
  const derived: Record<string, string | undefined> = {
    ...withProtections({}, version),
    'peer-cert-allowed-cn': reservedPeerName(cluster),
    ...(minorSeries(version) === '3.4' && { logger: 'zap' }),
    ...(environment['DEPLOYED_TOKEN_KEY'] !== undefined && { 'auth-token': settings['auth-token'] }),
  }
  const own = Object.entries(settings).flatMap(([name, value]): [string, unknown][] => {
    const flag = flagIn(name, version)
    if (flag === undefined || flag.owned !== undefined || flag.refused !== undefined || derived[name] === value)
      return []
    return [[name, readable(flag, value)]]
  })
  return Object.fromEntries(own)
}

function tlsModeOf({ settings }: OwnUnit): Raw | undefined {
  if (settings['cert-file'] === undefined) return { mode: 'off' }
  if (settings['client-crl-file'] === undefined) return { mode: 'server' }
  return settings['client-cert-auth'] === 'true' ? undefined : { clientCertAuth: false }
}
