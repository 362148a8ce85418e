import { flags, hasFlag, type Flag } from '../releases/flags.ts'
import { envName } from './env-line.ts'
import { readValue } from './setting-values.ts'

/** The verdict on a setting of etcd that is found on a host and does not come from the inventory. */
export type ForeignSetting =
  | { kind: 'harmless' }
  /** The inventory could set it too. */
  | { kind: 'setting'; flag: string }
  /** It changes which member this is, in which cluster, or whether its data is safe. */
  | { kind: 'dangerous'; why: string }

/** Judges an `ETCD_*` variable, or a flag of etcd's command line. */
export function judgeForeignSetting(name: string, value: string): ForeignSetting {
  const flag = name.startsWith('ETCD_') ? flagsByVariable.get(name) : name
  const known = flag === undefined ? undefined : (flags as Readonly<Record<string, Flag>>)[flag]
  // etcd ignores empty and unknown variables, and the flags of its oldest versions, which share one reason with
  // `snapshot`.
  if (flag === undefined || known === undefined || value === '' || known.refused === flags.snapshot.refused)
    return { kind: 'harmless' }
  // `refused`: an inventory must not set the flag. `owned`: etcd-deploy sets it itself. Both hold the explanation.
  const why = known.refused ?? known.owned
  if (why === undefined) return { kind: 'setting', flag }
  const isOff = value === 'false' || (flag === 'proxy' && value === 'off')
  return isOff && known.refused !== undefined ? { kind: 'harmless' } : { kind: 'dangerous', why }
}

/** Returns why a setting endangers a member, but only for settings that etcd-deploy itself never writes. */
export function neverWritten(name: string, value: string): string | undefined {
  const judged = judgeForeignSetting(name, value)
  const flag = name.startsWith('ETCD_') ? flagsByVariable.get(name) : name
  const { refused } = (flags as Readonly<Record<string, Flag>>)[flag ?? ''] ?? {}
  return judged.kind === 'dangerous' && (refused !== undefined || flag === 'config-file') ? judged.why : undefined
}

/** Whether etcd could fail at the value of this variable. It reads only its own form: `100`, but not `100ms`. */
export function isInvalidValue(variable: string, value: string, version: string): boolean {
  const judged = judgeForeignSetting(variable, value)
  const flag = judged.kind === 'setting' ? (flags as Readonly<Record<string, Flag>>)[judged.flag] : undefined
  if (flag === undefined || !hasFlag(flag, version)) return false
  const read = readValue(flag, value, version)
  return !('value' in read) || read.value !== value
}

const flagsByVariable = new Map(Object.keys(flags).map((flag) => [envName(flag), flag]))
