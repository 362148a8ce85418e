import { basename, resolve } from 'node:path/posix'

import { hiddenBy } from '#deployed/service/sandbox.ts'
import { defaultOf, flagIn } from '#etcd/settings/flag-defaults.ts'
import { flags, type Flag, type FlagName } from '#etcd/settings/flags.ts'
import { withoutProtections } from '#etcd/settings/protections.ts'
import type { FoundEtcd } from '#found/etcd.ts'
import { flagEffect } from '../differences/effects.ts'

interface Future {
  version: string
  service: string
  /** `USER:GROUP` */
  account: string
}

/**
 * Returns a member's `settings`, except those that only a past start needed or that other inventory keys set. The
 * protections of etcd are always among them, because etcd-deploy would turn on those that the inventory leaves out.
 */
export function keptSettings(etcd: FoundEtcd, future: Future): Record<string, unknown> {
  const found = Object.entries(etcd.settings).flatMap(([name, value]): [string, string][] => {
    const flag = flagIn(name, future.version)
    if (flag === undefined || flag.owned !== undefined || flag.refused !== undefined) return []
    if (isUsual(name, value, future.version)) return []
    return [[name, name === 'log-outputs' ? withWritableLogFiles(value, etcd, future) : value]]
  })
  const kept = withoutProtections(Object.fromEntries(found), future.version)
  return Object.fromEntries(
    Object.entries(kept).map(([name, value]) => [name, readable(flags[name as FlagName], value)]),
  )
}

/**
 * Whether a flag only repeats etcd's default, so that the inventory can omit it. If the newest release has another
 * default, the flag is kept, so that an upgrade does not change the value.
 */
function isUsual(name: string, value: string, version: string): boolean {
  const releases = [version, ...(defaultOf(name, newest) === undefined ? [] : [newest])]
  return releases.every((each) => flagEffect(name, value, each).key === flagEffect(name, undefined, each).key)
}

const newest = '3.7.0'

/** Another account may not write the present log files. systemd creates a directory for it. */
function withWritableLogFiles(outputs: string, etcd: FoundEtcd, { service, account }: Future): string {
  const moved = outputs.split(',').map((output) => {
    if (/^(default|stdout|stderr|systemd\/journal|\/dev\/.*)$/.test(output)) return output
    const file = resolve(etcd.cwd, output)
    const isWritable = etcd.account === account && hiddenBy(file) === undefined && /^\/[\w/.+@-]+$/.test(file)
    return isWritable ? file : `/var/log/${service}/${basename(file)}`
  })
  return [...new Set(moved)].join(',')
}

/** The value of a flag as a person would write it in the inventory. */
export function readable({ type }: Flag, value: string): unknown {
  if (type === 'bool') return value === 'true'
  if (type === 'gates')
    return Object.fromEntries(value.split(',').map((gate) => [gate.split('=')[0] ?? gate, gate.endsWith('=true')]))
  const isNumber = /^\d+$/.test(value) && Number.isSafeInteger(Number(value))
  return isNumber && !['string', 'list', 'enum', 'duration'].includes(type) ? Number(value) : value
}
