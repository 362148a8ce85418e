import type { SecretSource } from '../model.ts'
import { isPlain, type Plain, type Sections } from '../plain-keys.ts'
import { keysAt, type Path } from '../schema-keys.ts'
import { isRecord } from '../schema.ts'
import type { FindOrigin, Origin } from './origin.ts'

/** A value of the resolved inventory, with its path and origin. */
export interface Explained {
  path: readonly string[]
  value: Shown | readonly Shown[]
  from: Origin
}

/** null: the default of etcd, Go or systemd. */
type Shown = string | number | boolean | null

/** Explains values that can only be set below one key. */
export function values(
  find: FindOrigin,
  above: readonly string[],
  record: Readonly<Record<string, Explained['value']>>,
): Explained[] {
  return Object.entries(record).map(([key, value]) => explained(find, [...above, key], value))
}

/** Explains the plain keys of a section, in the order of the schema. `above` is the path of the section. */
export function plainValues<S extends keyof Sections>(
  find: FindOrigin,
  section: S,
  resolved: Plain<S>,
  above: readonly string[] = [section],
): Explained[] {
  const leaves = (path: readonly string[], value: unknown): Explained[] =>
    isRecord(value) || (Array.isArray(value) && value.some(isRecord))
      ? Object.entries(value).flatMap(([key, inner]) => leaves([...path, key], inner))
      : [explained(find, path, (value ?? null) as Explained['value'])]
  return keysAt(above)
    .filter((key) => isPlain(section, key))
    .flatMap((key) => leaves([...above, key], (resolved as Record<string, unknown>)[key]))
}

/** `elsewhere`: other keys that determine the value if its own key is missing, nearest first. */
export function explained(
  find: FindOrigin,
  path: readonly string[],
  value: Explained['value'],
  elsewhere: readonly Path[] = [],
  otherwise?: Origin,
): Explained {
  return { path, value, from: find([path, ...elsewhere], otherwise) }
}

/** Describes the source of a secret without reading it. */
export function secretText(source: SecretSource): string {
  if (source.from === 'prompt') return 'asked for'
  return source.from === 'env' ? `environment variable ${source.name}` : `file ${source.path}`
}
