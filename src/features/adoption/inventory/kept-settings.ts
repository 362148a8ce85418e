import { basename, resolve } from 'node:path/posix'

import { hiddenBy } from '#deployed/service/sandbox.ts'
import { defaultOf, flagIn } from '#etcd/releases/flag-defaults.ts'
import { flags, type Flag, type FlagName } from '#etcd/releases/flags.ts'
import { futureRelease } from '#etcd/releases/named-releases.ts'
import { withoutProtections } from '#etcd/settings/protections.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import { flagEffect } from '../differences/effects.ts'

/** The release, the unit's name and the account with which the member will run once etcd-deploy has taken it over. */
interface ConvertedService {
  version: string
  service: string
  /** `USER:GROUP` */
  account: string
}

/**
 * Turns the flags of an etcd that another tool has set up into `settings` for its inventory. Leaves out defaults, the
 * flags that etcd-deploy sets itself (`owned`), and those that no inventory may set (`refused`).
 */
export function keptSettings(etcd: UnmanagedEtcd, future: ConvertedService): Record<string, unknown> {
  const entries = Object.entries(etcd.settings).flatMap(([name, value]): [string, string][] => {
    const flag = flagIn(name, future.version)
    if (flag === undefined || flag.owned !== undefined || flag.refused !== undefined) return []
    if (isDefault(name, value, future.version)) return []
    return [[name, name === 'log-outputs' ? withWritableLogFiles(value, etcd, future) : value]]
  })
  // Protections are safety flags that etcd-deploy turns on unless the inventory sets them. So that the member runs as
  // before, this adds each one that is not set, with the value that keeps it off.
  const kept = withoutProtections(Object.fromEntries(entries), future.version)
  return Object.fromEntries(
    Object.entries(kept).map(([name, value]) => [name, readableFlagValue(flags[name as FlagName], value)]),
  )
}

/**
 * Whether a flag only repeats etcd's default, so that the inventory can omit it. If the newest release has another
 * default, the flag is kept, so that an upgrade does not change the value.
 */
function isDefault(name: string, value: string, version: string): boolean {
  const releases = [version, ...(defaultOf(name, futureRelease) === undefined ? [] : [futureRelease])]
  return releases.every((each) => flagEffect(name, value, each).key === flagEffect(name, undefined, each).key)
}

/**
 * If the converted member could not write a log file, as under another account, moves the file to a directory that
 * systemd creates for the unit.
 */
function withWritableLogFiles(outputs: string, etcd: UnmanagedEtcd, { service, account }: ConvertedService): string {
  const moved = outputs.split(',').map((output) => {
    if (/^(default|stdout|stderr|systemd\/journal|\/dev\/.*)$/.test(output)) return output
    const file = resolve(etcd.cwd, output)
    const isWritable = etcd.account === account && hiddenBy(file) === undefined && /^\/[\w/.+@-]+$/.test(file)
    return isWritable ? file : `/var/log/${service}/${basename(file)}`
  })
  return [...new Set(moved)].join(',')
}

/** The value of a flag as a person would write it in the inventory. */
export function readableFlagValue({ type }: Flag, value: string): unknown {
  if (type === 'bool') return value === 'true'
  if (type === 'gates')
    return Object.fromEntries(value.split(',').map((gate) => [gate.split('=')[0] ?? gate, gate.endsWith('=true')]))
  const isNumber = /^\d+$/.test(value) && Number.isSafeInteger(Number(value))
  return isNumber && !['string', 'list', 'enum', 'duration'].includes(type) ? Number(value) : value
}
