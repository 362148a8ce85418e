import type { Duration } from '#base/duration.ts'
import { nearest } from '#base/nearest.ts'
import type { Bytes } from '#base/size.ts'
import { insteadOfUrls } from '../one-port.ts'
import { type FeatureGate, type Flag, type FlagName, flags, hasFlag } from '../releases/flags.ts'
import { checkTogether } from '../releases/setting-rules.ts'
import { compareVersions, minorSeries } from '../releases/versions.ts'
import { unitWarnings } from './missing-units.ts'
import { readValue } from './setting-values.ts'

export { envFileLine, envName } from './env-line.ts'

/** A problem with a setting. `path` is the setting's name, to which the caller adds its place in the inventory. */
export interface SettingProblem {
  path: string
  message: string
  next?: string
}

export interface CheckedSettings {
  /** Flag → value in etcd's own form, sorted by name. */
  values: Record<string, string>
  problems: SettingProblem[]
  warnings: string[]
}

/**
 * etcd's flags without the dashes, except those that etcd-deploy sets itself (`owned`) or forbids (`refused`). When the
 * inventory is loaded, they are checked for its version of etcd.
 */
export type Settings = {
  -readonly [Name in FlagName as (typeof flags)[Name] extends { owned: string } | { refused: string } ? never : Name]?:
    | ValueOf<(typeof flags)[Name]>
    | undefined
}

/** Checks the settings of an inventory against the flags of this etcd version. */
export function checkSettings(settings: Record<string, unknown>, version: string): CheckedSettings {
  const problems: SettingProblem[] = []
  const values: Record<string, string> = {}
  for (const [path, value] of Object.entries(settings).toSorted(([a], [b]) => (a < b ? -1 : 1))) {
    if (value === undefined) continue
    const flag = knownFlag(path)
    const refusal = flag === undefined ? unknownSetting(path, version) : refusalOf(path, flag, version, value)
    // An unknown flag always has a refusal, so `flag` is defined where it is used.
    const outcome = refusal ?? readValue(flag as Flag, value, version)
    if ('value' in outcome) values[path] = outcome.value
    else problems.push({ path, ...outcome })
  }
  const together = checkTogether(values, version)
  const warnings = [...together.warnings, ...unitWarnings(settings, values)]
  return { values, problems: [...problems, ...together.problems], warnings }
}

/** What an inventory may write for each type of flag. */
interface ValueOfType {
  duration: Duration
  milliseconds: number | Duration
  seconds: number | Duration
  retention: number | Duration
  bytes: Bytes
  int: number
  uint: number
  bool: boolean
  string: string
  list: string | readonly string[]
  gates: Partial<Record<FeatureGate, boolean>>
}

type ValueOf<F extends Flag> = F extends { values: readonly (infer Value)[] }
  ? Value
  : ValueOfType[Exclude<F['type'], 'enum'>]

type Refusal = { message: string; next?: string }

function knownFlag(name: string): Flag | undefined {
  return Object.hasOwn(flags, name) ? flags[name as FlagName] : undefined
}

function unknownSetting(name: string, version: string): Refusal {
  // Try the name in the spelling of flags: the user may have written `--flag`, `ETCD_FLAG` or camelCase.
  const flagLike = name
    .replace(/^(--|ETCD_)/, '')
    .replaceAll(/([a-z\d])([A-Z])/g, '$1-$2')
    .replaceAll('_', '-')
  const names = Object.entries<Flag>(flags).filter(([, flag]) => flag.refused === undefined && hasFlag(flag, version))
  const meant = nearest(
    flagLike,
    names.map(([known]) => known),
  )
  return { message: 'is not a flag of etcd', ...(meant !== undefined && { next: `did you mean '${meant}'?` }) }
}

function refusalOf(name: string, flag: Flag, version: string, value: unknown): Refusal | undefined {
  // `owned` holds the advice on what to set instead. `portOf` marks a flag with the URLs of a port.
  if (flag.owned !== undefined) {
    const adviceForSeveralPorts = flag.portOf && insteadOfUrls(flag.portOf, value)
    return { message: 'is set by etcd-deploy itself', next: adviceForSeveralPorts ?? flag.owned }
  }
  if (flag.refused !== undefined) return { message: `is refused: ${flag.refused}` }
  return hasFlag(flag, version) ? undefined : missingFlag(name, flag, version)
}

function missingFlag(name: string, flag: Flag, version: string): Refusal {
  const isRemoved = flag.until !== undefined && compareVersions(minorSeries(version), flag.until) > 0
  if (isRemoved) {
    const next = successor(flag, version)
    return {
      message: `is not in etcd ${version}: ${flag.until} was the last minor version that had it`,
      ...(next !== undefined && { next }),
    }
  }
  const since = [flag.since].flat().join(' and ')
  const next = predecessor(name, flag, version)
  return { message: `is not in etcd ${version}: it came with ${since}`, ...(next !== undefined && { next }) }
}

/** Names the older flags that do the same in a release that is too old for this flag. */
function predecessor(name: string, flag: Flag, version: string): string | undefined {
  const available = Object.entries<Flag>(flags).filter(([, other]) => hasFlag(other, version))
  const older = available.flatMap(([other, { renamedTo, gate }]) =>
    renamedTo === name || (flag.type === 'gates' && gate !== undefined) ? [`'${other}'`] : [],
  )
  return older.length === 0 ? undefined : `in this version it is ${older.join(' or ')}`
}

/** Says what to set instead of a flag that this release has removed. */
function successor(flag: Flag, version: string): string | undefined {
  if (flag.gate !== undefined) return `set 'feature-gates': { ${flag.gate}: true }`
  const renamed = flag.renamedTo === undefined ? undefined : knownFlag(flag.renamedTo)
  return renamed !== undefined && hasFlag(renamed, version) ? `in this version it is '${flag.renamedTo}'` : flag.instead
}
