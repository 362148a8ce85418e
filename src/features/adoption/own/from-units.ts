import { dirname } from 'node:path/posix'

import type { Raw } from '#editing/answers.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import { flagIn } from '#etcd/releases/flag-defaults.ts'
import { oldestRelease } from '#etcd/releases/named-releases.ts'
import { minorSeries } from '#etcd/releases/versions.ts'
import { withProtections } from '#etcd/settings/protections.ts'
import { isLoopback, isWildcard } from '#inventory/network/urls.ts'
import { defaultPaths } from '#inventory/paths/path-presets.ts'
import { reservedPeerName } from '#pki/peer-name.ts'
import { commonEntries } from '../inventory/inventory-of.ts'
import { readableFlagValue } from '../inventory/kept-settings.ts'
import { adoptedNode } from '../inventory/node-of.ts'
import { withoutDefaults, type Agreement } from './agreement.ts'
import type { ManagedUnit } from './units.ts'

export interface ManagedMember {
  entry: MemberEntry
  /** The address that SSH uses. */
  address: string
  /** Undefined if its host was not read. */
  unit: ManagedUnit | undefined
}

/**
 * Rebuilds a lost inventory, as far as it follows from the units and environment files that etcd-deploy has written on
 * the hosts. That is enough to read the hosts for the rest. `agreement` picks the value that most hosts have.
 */
export function inventoryOfUnits(cluster: string, members: readonly ManagedMember[], agreement: Agreement): Raw {
  const units = members.flatMap(({ unit }) => unit ?? [])
  const majorityValue = <T>(key: string, pick: (unit: ManagedUnit) => T): T | undefined =>
    agreement.ofMost(key, units.map(pick))
  const version = majorityValue('version', (unit) => unit.version) ?? units[0]?.version ?? oldestRelease
  const commonSettings = commonEntries(units.map((unit) => settingsOf(unit, version)))
  const commonDirectories = commonEntries(units.map(directoriesOf))
  const paths = {
    bin: majorityValue('paths.bin', ({ lines }) => dirname(lines['ExecStart'] ?? '')),
    config: majorityValue('paths.config', ({ lines }) => dirname(lines['EnvironmentFile'] ?? '')),
    ...commonDirectories,
  }
  const service = {
    name: majorityValue('service.name', (unit) => unit.service),
    user: majorityValue('service.user', ({ lines }) => lines['User']),
    group: majorityValue('service.group', ({ lines }) => lines['Group']),
    gomaxprocs: majorityValue(
      'service.gomaxprocs',
      ({ environment }) => Number(environment['GOMAXPROCS']) || undefined,
    ),
    // A drop-in can run code on every host, so a majority is not enough: all hosts that were read must agree.
    dropIn: agreement.ofAll(
      'service.dropIn',
      units.map(({ dropIn }) => (dropIn.length === 0 ? undefined : dropIn)),
    ),
  }
  const nodes = members.map((member): [string, Raw] => {
    const { unit } = member
    const overrides = unit && {
      paths: withoutDefaults(directoriesOf(unit), commonDirectories),
      settings: withoutDefaults(
        Object.fromEntries(Object.entries(settingsOf(unit, version)).filter(([flag]) => !(flag in commonSettings))),
      ),
    }
    return [member.entry.name, { ...endpointsOf(member), ...withoutDefaults(overrides ?? {}) }]
  })
  return {
    cluster,
    version,
    nodes: Object.fromEntries(nodes),
    ...withoutDefaults({
      tls: majorityValue('tls.mode', tlsModeOf),
      settings: withoutDefaults(commonSettings),
      paths: withoutDefaults(paths, defaultPaths(undefined)),
      service: withoutDefaults(service, { name: 'etcd', user: 'etcd', group: 'etcd' }),
    }),
  }
}

/** The member as its own settings describe it. */
export function entryFromUnit({ settings }: ManagedUnit, id = ''): MemberEntry {
  const urls = (flag: string): string[] => settings[flag]?.split(',') ?? []
  const peerUrls = urls('initial-advertise-peer-urls')
  const clientUrls = urls('advertise-client-urls')
  return { id, name: settings['name'] ?? '', peerUrls, clientUrls, isLearner: false }
}

function endpointsOf({ entry, address, unit }: ManagedMember): Raw {
  const node = adoptedNode({ entry, address, etcd: unit && { settings: unit.settings, root: '' } })
  const client = node['client'] as { listen?: string | string[]; advertise?: string[] } | undefined
  const listens = [client?.listen ?? []].flat()
  const [advertised] = client?.advertise ?? []
  // If the member does not listen for clients at the node's address, set `client.address`, at which the other hosts
  // reach it for their backups.
  const hasSeparateClientAddress =
    listens.length > 0 && !listens.some((each) => isWildcard(each) || each === node['address'])
  return hasSeparateClientAddress && advertised !== undefined && !isLoopback(advertised)
    ? { ...node, client: { address: advertised, ...client } }
    : node
}

function directoriesOf({ settings }: ManagedUnit): Record<string, unknown> {
  return withoutDefaults({ data: settings['data-dir'], wal: settings['wal-dir']?.replace(/\/member$/, '') }) ?? {}
}

/**
 * Returns the flags that the user must have set: all but those that etcd-deploy sets by itself. A flag that only
 * repeats etcd's default is kept too, because its removal would restart the member.
 */
function settingsOf({ cluster, settings, environment }: ManagedUnit, version: string): Record<string, unknown> {
  const automaticValues: Record<string, string | undefined> = {
    ...withProtections({}, version),
    'peer-cert-allowed-cn': reservedPeerName(cluster),
    ...(minorSeries(version) === '3.4' && { logger: 'zap' }),
    ...(environment['DEPLOYED_TOKEN_KEY'] !== undefined && { 'auth-token': settings['auth-token'] }),
  }
  const entries = Object.entries(settings).flatMap(([name, value]): [string, unknown][] => {
    const flag = flagIn(name, version)
    // An inventory cannot have flags that etcd-deploy always sets itself (`owned`), or that it forbids (`refused`).
    if (flag === undefined || flag.owned !== undefined || flag.refused !== undefined || automaticValues[name] === value)
      return []
    return [[name, readableFlagValue(flag, value)]]
  })
  return Object.fromEntries(entries)
}

/** Returns undefined for the default, mutual TLS. Only that mode has a revocation list for clients. */
function tlsModeOf({ settings }: ManagedUnit): Raw | undefined {
  if (settings['cert-file'] === undefined) return { mode: 'off' }
  if (settings['client-crl-file'] === undefined) return { mode: 'server' }
  return settings['client-cert-auth'] === 'true' ? undefined : { clientCertAuth: false }
}
