import { isRecord } from '#base/is-record.ts'
import type { SecretSource } from '../model.ts'
import { isPlain, type Plain, type Sections } from '../plain-keys.ts'
import { keysAt, type Path } from '../schema-keys.ts'
import type { FindOrigin, Origin } from './origin.ts'

/** A value of the inventory after defaults are filled in. `from` is its origin: a key of the file, or a default. */
export interface Explained {
  path: readonly string[]
  value: Shown | readonly Shown[]
  from: Origin
}

/** A value to print. null means that nothing is set, so the default of etcd, Go or systemd applies. */
type Shown = string | number | boolean | null

/** Explains values that can only be set below one key. */
export function explainValues(
  findOrigin: FindOrigin,
  parentPath: readonly string[],
  record: Readonly<Record<string, Explained['value']>>,
): Explained[] {
  return Object.entries(record).map(([key, value]) => explained(findOrigin, [...parentPath, key], value))
}

/**
 * Explains the plain keys of a section, those that are used as written and need no conversion, in the order of the
 * schema. `parentPath` is the path of the section.
 */
export function plainValues<S extends keyof Sections>(
  findOrigin: FindOrigin,
  section: S,
  resolved: Plain<S>,
  parentPath: readonly string[] = [section],
): Explained[] {
  const leaves = (path: readonly string[], value: unknown): Explained[] =>
    isRecord(value) || (Array.isArray(value) && value.some(isRecord))
      ? Object.entries(value).flatMap(([key, inner]) => leaves([...path, key], inner))
      : [explained(findOrigin, path, (value ?? null) as Explained['value'])]
  return keysAt(parentPath)
    .filter((key) => isPlain(section, key))
    .flatMap((key) => leaves([...parentPath, key], (resolved as Record<string, unknown>)[key]))
}

/**
 * Explains one value. If the inventory lacks its own key, the origin is the first key of `elsewhere` that it has, as
 * `ssh.user` is for `nodes.node1.ssh.user`. If it has none of them, the origin is `otherwise`, or else the default.
 */
export function explained(
  findOrigin: FindOrigin,
  path: readonly string[],
  value: Explained['value'],
  elsewhere: readonly Path[] = [],
  otherwise?: Origin,
): Explained {
  return { path, value, from: findOrigin([path, ...elsewhere], otherwise) }
}

/** Describes the source of a secret without reading it. */
export function secretText(source: SecretSource): string {
  if (source.from === 'prompt') return 'asked for'
  return source.from === 'env' ? `environment variable ${source.name}` : `file ${source.path}`
}
