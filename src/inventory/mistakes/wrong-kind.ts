import { insteadOfPorts } from '#etcd/one-port.ts'
import type { Path } from '../schema-keys.ts'
import { exampleAt } from './example-values.ts'

/** Describes a missing value, or one of the wrong type, with the expected type and an example. */
export function wrongKind(kinds: readonly string[], path: Path, actual: { value: unknown; present: boolean }): string {
  const { value, present } = actual
  const example = asNumber(kinds, value) ?? exampleAt(path)
  const expected = `${[...new Set(kinds)].join(' or ')}${example === undefined ? '' : `, for example ${example}`}`
  if (!present) return `is missing: ${expected}`
  if (value === undefined) return 'is undefined: is an environment variable not set? To use the default, remove the key'
  // A duration was given as a number. Advising only quotes would not help, because the unit is missing too.
  if (typeof value === 'number' && /^'(\d+[smhd])+'$/.test(example ?? ''))
    return `is ${kindOf(value)}; write a duration with its unit, for example ${example}`
  return `is ${kindOf(value)}; ${severalPortsAdvice(path, value) ?? `write ${expected}`}`
}

/** etcd accepts several URLs, but the inventory has one port. */
function severalPortsAdvice([top, , kind, key]: Path, value: unknown): string | undefined {
  if (top !== 'nodes' || (kind !== 'client' && kind !== 'peer') || !Array.isArray(value)) return undefined
  const ports = value.filter((each) => typeof each === 'number')
  return key === 'port' && ports.length > 1 ? insteadOfPorts(kind, ports) : undefined
}

/** Translates zod's names of types into plain words. */
export function kindName(type: string): string {
  return kindNames[type === 'record' ? 'object' : type] ?? type
}

const kindNames: Partial<Record<string, string>> = {
  string: 'text in quotes',
  number: 'a number',
  boolean: 'true or false',
  object: 'a record in braces',
  array: 'a list in brackets',
}

/** For a number in quotes, the example is the same number without them. */
function asNumber(kinds: readonly string[], value: unknown): string | undefined {
  const isNumber = kinds.length === 1 && kinds[0] === kindNames['number']
  return isNumber && typeof value === 'string' && /^\d{1,9}$/.test(value) ? value : undefined
}

function kindOf(value: unknown): string {
  if (value === null || Number.isNaN(value)) return String(value)
  if (typeof value === 'number' && !Number.isFinite(value)) return 'infinite'
  if (typeof value === 'boolean') return String(value)
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1)
  if (typeof value === 'object' && tag !== 'Object' && tag !== 'Array') return `a ${tag}`
  return kindName(Array.isArray(value) ? 'array' : typeof value)
}
