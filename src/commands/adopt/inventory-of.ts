import { isIP } from 'node:net'
import { basename } from 'node:path/posix'
import { flags, hasFlag, type Flag } from '../../etcd/flags.ts'
import { isLoopback, placeIn } from '../../etcd/urls.ts'
import { canonicalAddress } from '../../inventory/address.ts'
import { nameProblem } from '../../inventory/names.ts'
import { sourceText } from '../../inventory/source/print.ts'
import type { Raw } from '../../session/inventory/answers.ts'
import { versionOf, type Survey, type SurveyedMember } from './survey.ts'

interface About {
  /** The name for the cluster. */
  cluster: string
  ssh: unknown
}

/** The inventory that a person would write for the cluster as it is: only values that differ from the defaults. */
export function inventoryOf({ members }: Survey, { cluster, ssh }: About): Raw {
  const names = namesFor(members)
  const version = members.flatMap((member) => versionOf(member) ?? [])[0] ?? ''
  const service = accountFor(cluster, members)
  const settings = members.map((member) => keptSettings(member, version, service))
  const common = shared(settings)
  const data = members.map(({ etcd }) => etcd?.dataDir)
  const wal = members.map(({ etcd }) => parentOfLog(etcd?.walDir))
  const paths = pathsFor(service, data, wal)
  const nodes = Object.fromEntries(
    members.map((member, index): [string, Raw] => {
      const own = Object.fromEntries(Object.entries(settings[index] ?? {}).filter(([flag]) => !(flag in common)))
      const places = {
        ...(paths.data === undefined && data[index] !== undefined && { data: data[index] }),
        ...(paths.wal === undefined && wal[index] !== undefined && { wal: wal[index] }),
      }
      const node = {
        ...nodeOf(member),
        ...(Object.keys(places).length > 0 && { paths: places }),
        ...(Object.keys(own).length > 0 && { settings: own }),
      }
      return [names[index] ?? member.entry.id, node]
    }),
  )
  // The only member of a cluster may serve its clients with TLS, and no peers.
  const urls = members.flatMap(({ entry }) => (members.length === 1 ? entry.clientUrls : entry.peerUrls))
  const isSecured = urls.some((url) => url.startsWith('https:'))
  const asks = members.some(
    ({ etcd }) => etcd?.settings['client-cert-auth'] === 'true' || etcd?.settings['trusted-ca-file'] !== undefined,
  )
  const mode = !isSecured ? 'off' : asks ? 'mutual' : 'server'
  return {
    cluster,
    version,
    nodes,
    ...(ssh === undefined ? {} : { ssh }),
    ...(mode === 'mutual' ? {} : { tls: { mode } }),
    ...(Object.keys(common).length > 0 && { settings: common }),
    paths,
    service: { name: service, user: service, group: service },
  }
}

/** etcd's names, or `node1`, `node2`, … if members share one, as many have etcd's default name. */
function namesFor(members: readonly SurveyedMember[]): string[] {
  const names = members.map(({ entry }) => entry.name)
  const areUsable = new Set(names).size === names.length && names.every((name) => nameProblem(name) === undefined)
  return areUsable && !names.includes('default') ? names : members.map((_, index) => `node${index + 1}`)
}

function nodeOf({ entry, address: ssh, etcd }: SurveyedMember): Raw {
  const peer = placeIn(entry.peerUrls[0] ?? '') ?? { address: ssh, port: 2380 }
  const clients = entry.clientUrls.flatMap((url) => placeIn(url) ?? [])
  const advertise = [...new Set(clients.map(({ address }) => canonicalAddress(address)))]
  const address = canonicalAddress(peer.address)
  const own = {
    ...listener(etcd?.settings['listen-peer-urls'], address),
    ...(peer.port === 2380 ? {} : { port: peer.port }),
  }
  const port = clients[0]?.port ?? 2379
  const client = {
    ...listener(etcd?.settings['listen-client-urls'], address),
    ...(port === 2379 ? {} : { port }),
    ...(advertise.length === 0 || (advertise.length === 1 && advertise[0] === address) ? {} : { advertise }),
  }
  return {
    address,
    ...(Object.keys(own).length > 0 && { peer: own }),
    ...(Object.keys(client).length > 0 && { client }),
    ...(ssh === address ? {} : { ssh: { host: ssh } }),
  }
}

/** Every member also listens on loopback. Without this key, it listens on its address, or on all if that is a name. */
function listener(urls: string | undefined, address: string): { listen?: string } {
  const listens = (urls ?? '').split(',').flatMap((url) => placeIn(url)?.address ?? [])
  const outside = listens.find((each) => !isLoopback(each) && each !== 'localhost') ?? listens[0]
  if (outside === undefined || isIP(outside) === 0) return {}
  const usual = isIP(address) === 0 ? '0.0.0.0' : address
  return canonicalAddress(outside) === usual ? {} : { listen: canonicalAddress(outside) }
}

/** `adopt --convert` moves a log with another name than `member` into a directory of this name. */
function parentOfLog(walDir: string | undefined): string | undefined {
  return walDir?.replace(/\/member$/, '')
}

/** Binaries and settings get directories of their own, because the previous tool may change or delete its files. */
function pathsFor(service: string, data: readonly (string | undefined)[], wal: readonly (string | undefined)[]) {
  const same = (values: readonly (string | undefined)[]): string | undefined => {
    const known = new Set(values.filter((value) => value !== undefined))
    return known.size === 1 ? [...known][0] : undefined
  }
  const [oneData, oneWal] = [same(data), same(wal)]
  return {
    bin: `/opt/${service}/bin`,
    config: `/etc/${service}`,
    ...(oneData !== undefined && { data: oneData }),
    ...(oneWal !== undefined && { wal: oneWal }),
  }
}

/** The previous tool may restart `etcd.service` or delete the user `etcd`, so the unit and its account have another name. */
function accountFor(cluster: string, members: readonly SurveyedMember[]): string {
  const name = (cluster.startsWith('etcd') ? cluster : `etcd-${cluster}`).toLowerCase().replaceAll(/[^a-z0-9_-]/g, '-')
  const taken = members.flatMap(({ etcd }) =>
    etcd === undefined ? [] : [etcd.account.split(':')[0], 'name' in etcd.starter ? etcd.starter.name : ''],
  )
  // The second cluster of kubespray is called etcd-events.
  const isTaken = taken.includes(name) || taken.includes(`${name}.service`)
  return isTaken ? `${name.slice(0, 24)}-adopted` : name.slice(0, 32)
}

/** The settings that matter later. Those of a finished start and those that other keys of the inventory set are left out. */
function keptSettings({ etcd }: SurveyedMember, version: string, service: string): Record<string, unknown> {
  const found = Object.entries(etcd?.settings ?? {}).flatMap(([name, value]): [string, unknown][] => {
    const flag = Object.hasOwn(flags, name) ? (flags[name as keyof typeof flags] as Flag) : undefined
    if (flag === undefined || flag.owned !== undefined || flag.refused !== undefined || !hasFlag(flag, version))
      return []
    if (usual[name] === value) return []
    return [[name, readable(flag, name === 'log-outputs' ? withOwnLogFiles(value, service) : value)]]
  })
  return Object.fromEntries(found)
}

/** The new account may not write the log files of the previous one. systemd creates this directory for it. */
function withOwnLogFiles(outputs: string, service: string): string {
  const moved = outputs
    .split(',')
    .map((output) => (/^\/(?!dev\/)/.test(output) ? `/var/log/${service}/${basename(output)}` : output))
  return [...new Set(moved)].join(',')
}

/** etcd's own defaults, which many guides write out. */
const usual: Readonly<Record<string, string>> = {
  'heartbeat-interval': '100',
  'election-timeout': '1000',
  'max-snapshots': '5',
  'max-wals': '5',
  'quota-backend-bytes': '0',
  'max-request-bytes': '1572864',
  metrics: 'basic',
  'auto-compaction-retention': '0',
  'strict-reconfig-check': 'true',
  'enable-pprof': 'false',
  'enable-v2': 'false',
  logger: 'zap',
  'log-level': 'info',
  'log-outputs': 'default',
  debug: 'false',
}

function readable({ type }: Flag, value: string): unknown {
  if (type === 'bool') return value === 'true'
  if (type === 'gates')
    return Object.fromEntries(value.split(',').map((gate) => [gate.split('=')[0] ?? gate, gate.endsWith('=true')]))
  const isNumber = /^\d+$/.test(value) && Number.isSafeInteger(Number(value))
  return isNumber && type !== 'string' && type !== 'list' && type !== 'enum' ? Number(value) : value
}

function shared(all: readonly Record<string, unknown>[]): Record<string, unknown> {
  const [first = {}, ...others] = all
  return Object.fromEntries(
    Object.entries(first).filter(([flag, value]) =>
      others.every((other) => JSON.stringify(other[flag]) === JSON.stringify(value)),
    ),
  )
}

/** One key after the other, with a comment where the value needs a reason. */
export function inventoryText(raw: Raw, how: string): string {
  const entries = Object.entries(raw).map(([key, value]) => {
    const comment = JSON.stringify(value).match(/"log-outputs":"[^"]*\/var\/log\//) ? movedLog : comments[key]
    return `${comment === undefined ? '' : `  // ${comment}\n`}  ${key}: ${sourceText(value, '  ')},\n`
  })
  return `import { defineInventory } from 'etcd-deploy'

// ${how}
// \`etcd-deploy status\` and \`snapshot save\` work at once; \`etcd-deploy adopt --convert\` lets etcd-deploy manage the members.
export default defineInventory({
${entries.join('')}})
`
}

const movedLog = 'as the members run now, but with the log file in a directory of the new account'

const comments: Readonly<Record<string, string>> = {
  settings: 'as the members run now',
  paths: 'the data stays where it is; the other directories are new, so that the previous tool cannot change them',
  service: 'a name of its own, because the previous tool may restart or remove etcd.service and the user etcd',
}
