import { allowedNamesInFileSince } from '#etcd/releases/changes.ts'
import { flagIn } from '#etcd/releases/flag-defaults.ts'
import { atLeast, minorSeries } from '#etcd/releases/versions.ts'
import type { ParseYaml, ReadSettings } from './settings.ts'

/**
 * The common names that clients may have. Only the configuration file can set them, so this is no real flag of etcd.
 */
export const clientCommonNames = 'client-cert-allowed-cn'

/** Reads etcd's configuration file as this release does, into the flags that have the same effect. */
export function fromFile(text: string, release: string, parse: ParseYaml): Omit<ReadSettings, 'overridden'> {
  // The release is empty if etcd is embedded in another program.
  const version = release === '' ? '3.6.0' : release
  const content = parsed(text, parse)
  // Keep `config-file` in the result, to show that the real settings are unknown.
  if (content === undefined) return { settings: { 'config-file': 'unreadable' }, ignored: [] }
  const settings: Record<string, string> = {}
  const ignored: string[] = []
  for (const [key, value] of leaves(content)) {
    const flag = flagFor(key.toLowerCase(), version)
    if (flag === undefined) ignored.push(key)
    else settings[flag] = textOf(value, flagIn(flag, version)?.type === 'duration')
  }
  // With a configuration file, etcd does not apply the defaults of `enable-grpc-gateway` and `auto-compaction-mode`.
  if (minorSeries(version) === '3.4') settings['enable-grpc-gateway'] ??= 'false'
  const retention = settings['auto-compaction-retention'] ?? '0'
  if (!atLeast(version, '3.6') && settings['auto-compaction-mode'] === undefined && /^[1-9]\d*$/.test(retention)) {
    delete settings['auto-compaction-retention']
    ignored.push('auto-compaction-retention (without auto-compaction-mode)')
  }
  return { settings, ignored }
}

/** etcd's parser follows YAML 1.1, in which `yes` and `off` are switches, and the last of two equal keys wins. */
function parsed(text: string, parse: ParseYaml): Record<string, unknown> | undefined {
  try {
    const content = parse(text, { version: '1.1', uniqueKeys: false, intAsBigInt: true, logLevel: 'error' }) ?? {}
    return isRecord(content) ? content : undefined
  } catch {
    return undefined
  }
}

/** Keys in a section become `SECTION.KEY`. */
function leaves(content: Record<string, unknown>, sectionPrefix = ''): [string, unknown][] {
  return Object.entries(content).flatMap(([key, value]): [string, unknown][] => {
    if (isRecord(value)) return sectionPrefix === '' ? leaves(value, `${key}.`) : [[sectionPrefix + key, '']]
    return value === null || textOf(value, false) === '' ? [] : [[sectionPrefix + key, value]]
  })
}

/** Returns the flag that a key of the file stands for, or undefined if this release ignores the key. */
function flagFor(key: string, version: string): string | undefined {
  const [, portKind, name = ''] = /^(client|peer)-transport-security\.(.+)$/.exec(key) ?? []
  if (portKind !== undefined && name.startsWith('allowed-'))
    return atLeast(version, allowedNamesInFileSince) && /^allowed-(cn|hostname)$/.test(name)
      ? `${portKind}-cert-${name}`
      : undefined
  // '' is the name of no flag, so it leads to undefined below.
  const inSection = sectionKeys.test(name) ? `${portKind === 'peer' ? 'peer-' : ''}${name}` : ''
  const atTop = otherKeys.get(key) ?? (onlyFlags.test(key) || sectionKeys.test(key.replace(/^peer-/, '')) ? '' : key)
  const flag = portKind === undefined ? atTop : inSection
  return flagIn(flag, version) === undefined ? undefined : flag
}

/** The TLS settings, which count only inside `client-transport-security` and `peer-transport-security`. */
const sectionKeys =
  /^((client-)?(cert|key)-file|(trusted-)?ca-file|client-cert-auth|auto-tls|skip-client-san-verification)$/

/** Flags that the file cannot set, or only by another key. */
const onlyFlags =
  /^(config-file|version|raft-(read|write)-timeout|socket-reuse-.*|.*-crl-file|.*-cert-allowed-.*|experimental-(peer-skip-client-san-verification|snapshot-catchup-entries))$/

/** The keys whose flags have another name. */
const otherKeys: ReadonlyMap<string, string> = new Map([
  ['experimental-snapshot-catch-up-entries', 'experimental-snapshot-catchup-entries'],
  ['socket-options.reuse-port', 'socket-reuse-port'],
  ['socket-options.reuse-address', 'socket-reuse-address'],
])

/** A duration is a number of nanoseconds in the file. */
function textOf(value: unknown, isDuration: boolean): string {
  if (Array.isArray(value)) return value.join(',')
  if (!isDuration || (typeof value !== 'bigint' && typeof value !== 'number')) return String(value)
  const ns = Number(value)
  if (ns % 1e9 === 0) return `${ns / 1e9}s`
  return ns % 1e6 === 0 ? `${ns / 1e6}ms` : `${ns}ns`
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Date)
}
