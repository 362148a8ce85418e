import { flagIn } from '#etcd/settings/flag-defaults.ts'
import { flags, type Flag, type FlagName } from '#etcd/settings/flags.ts'
import { fromFile } from './config-file.ts'
import type { FoundProcess } from './processes.ts'

/** The settings of a running etcd, by the names of its flags. */
export type FoundSettings = Readonly<Record<string, string>>

type Sources = Pick<FoundProcess, 'arguments' | 'environment' | 'config' | 'version'>

export interface ReadSettings {
  settings: FoundSettings
  /** Flags, variables and keys that are set, but have no effect in this release. Their values may be secret. */
  ignored: string[]
  /** Flags and variables that have no effect, because etcd has a configuration file. */
  overridden: string[]
}

export async function settingsOf(process: Sources): Promise<FoundSettings> {
  const parse = process.config === undefined ? undefined : (await import('yaml')).parse
  return readSettings(process, (text, options) => parse?.(text, options)).settings
}

export type ParseYaml = (text: string, options: object) => unknown

/**
 * If etcd has a configuration file, it ignores all flags and variables. Otherwise flags override variables. An empty
 * value counts as not set.
 */
export function readSettings(
  { arguments: words, environment, config, version }: Sources,
  parse: ParseYaml,
): ReadSettings {
  const variables = fromEnvironment(environment)
  const given = fromArguments(words)
  if (config !== undefined) {
    const { settings, ignored } = fromFile(config, version, parse)
    const beside = [...variables.map(({ name }) => name), ...[...given.keys()].map((name) => `--${name}`)]
    const others = beside.filter((name) => name !== 'ETCD_CONFIG_FILE' && name !== '--config-file')
    return { settings: inOwnForm(Object.entries(settings)), ignored, overridden: others }
  }
  // etcd starts with an unknown variable, but not with an unknown flag: so each flag has an effect.
  const isRead = (flag: string): boolean =>
    flag !== 'version' && (version === '' || flagIn(flag, version) !== undefined)
  const read = variables.flatMap(({ flag, value }): [string, string][] => (isRead(flag) ? [[flag, value]] : []))
  return {
    settings: inOwnForm([...new Map([...read, ...given])]),
    ignored: variables.flatMap(({ name, flag }) => (isRead(flag) ? [] : [name])),
    overridden: [],
  }
}

function inOwnForm(entries: readonly [string, string][]): FoundSettings {
  return Object.fromEntries(
    entries.flatMap(([name, value]) => (value === '' ? [] : [[name, ownForm(flagOf(name)?.type, value)]])),
  )
}

/** Go also accepts `1`, `t` and `True`, which kubespray writes, and numbers such as `0x10`, `010` and `1_000`. */
function ownForm(type: Flag['type'] | undefined, value: string): string {
  if (type === 'bool') return onOrOff(value)
  if (type === 'gates')
    return value
      .replaceAll(' ', '')
      .replaceAll(/(?<==)\w+/g, onOrOff)
      .replace(/,$/, '')
  const isNumber = ['int', 'uint', 'bytes', 'milliseconds', 'seconds'].includes(type ?? '')
  const digits = value
    .replaceAll('_', '')
    .replace(/^\+/, '')
    .replace(/^0(?=\d)/, '0o')
  return isNumber && /^(\d+|0x[\da-f]+|0o[0-7]+|0b[01]+)$/i.test(digits) ? String(BigInt(digits)) : value
}

function onOrOff(value: string): string {
  return String(/^(1|t|true)$/i.test(value))
}

function fromEnvironment(lines: readonly string[]): { name: string; flag: string; value: string }[] {
  // The files of a unit may set a variable again, also to an empty value.
  const latest = new Map(lines.map((line) => [line.split('=', 1)[0], line]))
  return [...latest.values()].flatMap((line) => {
    const [, name, value = ''] = /^(ETCD_\w+)=(.+)$/s.exec(line) ?? []
    if (name === undefined || name === 'ETCD_UNSUPPORTED_ARCH') return []
    const flag = name === name.toUpperCase() ? name.slice('ETCD_'.length).toLowerCase().replaceAll('_', '-') : name
    return [{ name, flag, value }]
  })
}

/** Go's rules: `--name=value`, `-name value`, and `--name` for a switch. */
function fromArguments(words: readonly string[]): Map<string, string> {
  const found = new Map<string, string>()
  for (let at = 0; at < words.length; at++) {
    const [, name, value] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(words[at] ?? '') ?? []
    if (name === undefined) continue
    const type = flagOf(name)?.type
    const isSwitch = type === undefined ? (words[at + 1] ?? '-').startsWith('-') : type === 'bool'
    found.set(name, value ?? (isSwitch ? 'true' : (words[++at] ?? '')))
  }
  return found
}

function flagOf(name: string): Flag | undefined {
  return Object.hasOwn(flags, name) ? flags[name as FlagName] : undefined
}
