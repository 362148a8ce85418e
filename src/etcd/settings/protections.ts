import { durationMs } from '#base/duration.ts'
import { compactHashCheckWorksSince, corruptCheckAtStartWorksSince } from '../releases/changes.ts'
import { flags, hasFlag, type FeatureGate, type FlagName } from '../releases/flags.ts'
import { atLeast } from '../releases/versions.ts'
import { envName } from './env-line.ts'
import { gateEntries } from './setting-values.ts'

/** Flag → value in etcd's own form. */
type Values = Readonly<Record<string, string>>

/** A setting that etcd leaves off, and that etcd-deploy turns on unless the inventory sets it. */
export interface Protection {
  title: string
  /** The names of its flag, the newest first. */
  flags: readonly FlagName[]
  /** In releases that have `--feature-gates`, this gate takes the place of the flag. */
  gate?: FeatureGate
  /** The first release in which it is safe. */
  since?: string
  /** The value with which etcd-deploy turns it on. */
  valueFor(settings: Values): string
  /** The value that equals etcd's own default. */
  off: string
  isOn(value: string): boolean
}

const booleanProtection = { valueFor: () => 'true', off: 'false', isOn: (value: string) => value === 'true' }

export const compaction: Protection = {
  title: 'compaction',
  flags: ['auto-compaction-retention'],
  // Keep one hour of history. In the mode `revision` the value is a number of revisions, and etcd would read `1h` as
  // its nanoseconds.
  valueFor: (settings) => (settings['auto-compaction-mode'] === 'revision' ? '10000' : '1h'),
  off: '0',
  isOn: (value) => /[1-9]/.test(value),
}

/**
 * Sends progress notifications more often. With etcd's default of 10 minutes, a quiet watch can resume at a compacted
 * revision, and its client must then read all keys again.
 */
const watchProgress: Protection = {
  title: 'the progress of watches',
  flags: ['watch-progress-notify-interval', 'experimental-watch-progress-notify-interval'],
  valueFor: () => '5s',
  off: '10m',
  // Any interval below etcd's default counts as on. The value 0 stands for that default.
  isOn: (value) => (durationMs(value) || Infinity) < 10 * 60_000,
}

export const checkAtStart: Protection = {
  ...booleanProtection,
  title: 'the corruption check at start',
  flags: ['experimental-initial-corrupt-check'],
  gate: 'InitialCorruptCheck',
  since: corruptCheckAtStartWorksSince,
}

const protections: readonly Protection[] = [
  compaction,
  checkAtStart,
  {
    ...booleanProtection,
    title: 'the corruption check after compaction',
    flags: ['experimental-compact-hash-check-enabled'],
    gate: 'CompactHashCheck',
    since: compactHashCheckWorksSince,
  },
  watchProgress,
]

/** The protections that this release has. */
export function protectionsIn(version: string): Protection[] {
  return protections.filter((each) => flagFor(each, version) !== undefined && atLeast(version, each.since ?? '3.3'))
}

/** Turns on each protection that the settings do not set under any of its names. */
export function withProtections(settings: Values, version: string): Values {
  return withUnsetFilled(settings, version, (protection) => protection.valueFor(settings))
}

/** Writes out etcd's own default for each protection that the settings do not set, so that it stays off. */
export function withoutProtections(settings: Values, version: string): Values {
  return withUnsetFilled(settings, version, ({ off }) => off)
}

export function protectionsText(some: readonly Protection[]): string {
  return new Intl.ListFormat('en-GB').format(some.map(({ title }) => title))
}

export function isOn(protection: Protection, settings: Values): boolean {
  return protection.isOn(valueIn(settings, protection) ?? protection.off)
}

/** Returns undefined if the settings have the protection under none of its names. */
export function valueIn(settings: Values, { flags: names, gate }: Protection): string | undefined {
  const ofGate = gate === undefined ? undefined : gatesIn(settings).get(gate)
  return ofGate?.toString() ?? names.map((name) => settings[name]).find((value) => value !== undefined)
}

/** Sets a protection under the name that this release prefers, or with `undefined` removes it. Other gates stay. */
export function withValue(
  settings: Values,
  protection: Protection,
  value: string | undefined,
  version: string,
): Values {
  const result = new Map(Object.entries(settings))
  for (const name of protection.flags) result.delete(name)
  const flag = flagFor(protection, version)
  if (flag !== gatesFlag) {
    if (flag !== undefined && value !== undefined) result.set(flag, value)
    return Object.fromEntries(result)
  }
  const gates = gatesIn(settings)
  if (value === undefined) gates.delete(String(protection.gate))
  else gates.set(String(protection.gate), value === 'true')
  if (gates.size === 0) result.delete(gatesFlag)
  else result.set(gatesFlag, gatesText(gates))
  return Object.fromEntries(result)
}

/** Picks the settings of the protections from the environment of a member. */
export function protectionSettings(environment: Values): Values {
  const names = [gatesFlag, ...protections.flatMap((each) => each.flags)]
  return Object.fromEntries(
    names.flatMap((name) => {
      const value = environment[envName(name)]
      return value === undefined ? [] : [[name, value]]
    }),
  )
}

/**
 * Returns a member's environment variables without the corruption check at start. Use it to compare settings: that
 * check does not affect a process that is already running.
 */
export function withoutCheckAtStart(environment: Values): Values {
  const variables = new Map(Object.entries(environment))
  const gates = gatesIn(protectionSettings(environment))
  gates.delete(String(checkAtStart.gate))
  for (const name of [gatesFlag, ...checkAtStart.flags]) variables.delete(envName(name))
  if (gates.size > 0) variables.set(envName(gatesFlag), gatesText(gates))
  return Object.fromEntries(variables)
}

const gatesFlag = 'feature-gates'

function withUnsetFilled(settings: Values, version: string, valueFor: (protection: Protection) => string): Values {
  return protectionsIn(version)
    .filter((protection) => valueIn(settings, protection) === undefined)
    .reduce((values, protection) => withValue(values, protection, valueFor(protection), version), settings)
}

/** The flag that sets a protection in this release: `feature-gates` if possible, else the newest of its own names. */
function flagFor({ flags: names, gate }: Protection, version: string): FlagName | undefined {
  const all: readonly FlagName[] = gate === undefined ? names : [gatesFlag, ...names]
  return all.find((name) => hasFlag(flags[name], version))
}

function gatesText(gates: ReadonlyMap<string, boolean>): string {
  return [...gates].map(([gate, isEnabled]) => `${gate}=${isEnabled}`).join(',')
}

function gatesIn(settings: Values): Map<string, boolean> {
  return new Map(gateEntries(settings[gatesFlag]))
}
