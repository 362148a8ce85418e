import { flagIn } from '#etcd/releases/flag-defaults.ts'
import { flags, type Flag, type FlagName } from '#etcd/releases/flags.ts'
import { fromFile } from './config-file.ts'
import type { UnmanagedProcess } from './processes.ts'

/** The settings of a running etcd, by the names of its flags. */
export type UnmanagedSettings = Readonly<Record<string, string>>

type Sources = Pick<UnmanagedProcess, 'arguments' | 'environment' | 'config' | 'version'>

export interface ReadSettings {
  settings: UnmanagedSettings
  /** Flags, variables and keys that are set, but have no effect in this release. Their values may be secret. */
  ignored: string[]
  /** Flags and variables that have no effect, because etcd has a configuration file. */
  overridden: string[]
}

export async function resolveProcessSettings(process: Sources): Promise<UnmanagedSettings> {
  const parse = process.config === undefined ? undefined : (await import('yaml')).parse
  return readSettings(process, (text, options) => parse?.(text, options)).settings
}

export type ParseYaml = (text: string, options: object) => unknown

/**
 * Works out the effective settings of an etcd that another tool has started, by the rules of etcd: a configuration file
 * makes it ignore all flags and variables, and otherwise flags override variables. An empty value counts as not set.
 */
export function readSettings(
  { arguments: words, environment, config, version }: Sources,
  parse: ParseYaml,
): ReadSettings {
  const variables = fromEnvironment(environment)
  const argumentFlags = fromArguments(words)
  if (config !== undefined) {
    const { settings, ignored } = fromFile(config, version, parse)
    const setNames = [...variables.map(({ name }) => name), ...[...argumentFlags.keys()].map((name) => `--${name}`)]
    const others = setNames.filter((name) => name !== 'ETCD_CONFIG_FILE' && name !== '--config-file')
    return { settings: normalized(Object.entries(settings)), ignored, overridden: others }
  }
  // etcd ignores an unknown variable, but does not start with an unknown flag. So only the variables need this filter.
  const isKnownToEtcd = (flag: string): boolean =>
    flag !== 'version' && (version === '' || flagIn(flag, version) !== undefined)
  const variableFlags = variables.flatMap(({ flag, value }): [string, string][] =>
    isKnownToEtcd(flag) ? [[flag, value]] : [],
  )
  return {
    settings: normalized([...new Map([...variableFlags, ...argumentFlags])]),
    ignored: variables.flatMap(({ name, flag }) => (isKnownToEtcd(flag) ? [] : [name])),
    overridden: [],
  }
}

function normalized(entries: readonly [string, string][]): UnmanagedSettings {
  return Object.fromEntries(
    entries.flatMap(([name, value]) => (value === '' ? [] : [[name, normalizedValue(flagOf(name)?.type, value)]])),
  )
}

/**
 * Gives each value one spelling. Go reads `1`, `t` and `True` as `true`, and accepts numbers such as `0x10`, `010`
 * (octal) and `1_000`.
 */
function normalizedValue(type: Flag['type'] | undefined, value: string): string {
  if (type === 'bool') return onOrOff(value)
  // Feature gates are a list such as `A=true,B=false`.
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
    // etcd reads only variables in upper case. Any other name is left as it is, so that it matches no flag.
    const flag = name === name.toUpperCase() ? name.slice('ETCD_'.length).toLowerCase().replaceAll('_', '-') : name
    return [{ name, flag, value }]
  })
}

/** Go's rules: `--name=value`, `-name value`, and `--name` for a switch. */
function fromArguments(words: readonly string[]): Map<string, string> {
  const values = new Map<string, string>()
  for (let index = 0; index < words.length; index++) {
    const [, name, value] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(words[index] ?? '') ?? []
    if (name === undefined) continue
    const type = flagOf(name)?.type
    // An unknown flag counts as a switch if no value follows it.
    const isSwitch = type === undefined ? (words[index + 1] ?? '-').startsWith('-') : type === 'bool'
    values.set(name, value ?? (isSwitch ? 'true' : (words[++index] ?? '')))
  }
  return values
}

function flagOf(name: string): Flag | undefined {
  return Object.hasOwn(flags, name) ? flags[name as FlagName] : undefined
}
