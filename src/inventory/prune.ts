import type { Inventory } from './define.ts'
import { describe, valueAtPath, pathText, type InventoryProblem } from './mistakes/describe.ts'
import type { Partly } from './partly.ts'
import { schema } from './schema.ts'

/** Removes invalid parts, so that the remaining values can still be checked and all problems are reported at once. */
export function withoutInvalid(raw: unknown, problems: readonly InventoryProblem[]): Partly<Inventory> {
  const rest = withoutProblems(raw, problems)
  const parsed = schema.safeParse(rest)
  if (parsed.success) return parsed.data
  // If a value can have several types, only the problems that all of them share were reported.
  const more = describe(parsed.error.issues, rest).filter(({ path }) => valueAtPath(path, rest).present)
  if (more.some(({ path }) => path.length === 0)) return {}
  return more.length === 0 ? (rest as Partly<Inventory>) : withoutInvalid(rest, more)
}

function withoutProblems(raw: unknown, problems: readonly InventoryProblem[]): unknown {
  const wrong = new Set(problems.map(({ path }) => pathText(path)))
  return copy(raw, [])

  function copy(value: unknown, path: PropertyKey[]): unknown {
    // rules/settings.ts checks the values of etcd's flags, so they stay unchanged here.
    if (typeof value !== 'object' || value === null || isSetting(path)) return value
    const isValid = (key: PropertyKey): boolean => !wrong.has(pathText([...path, key]))
    if (Array.isArray(value)) {
      return value.flatMap((element: unknown, index) => (isValid(index) ? [copy(element, [...path, index])] : []))
    }
    const kept = Object.entries(value).filter(([key]) => isValid(key))
    return Object.fromEntries(kept.map(([key, inner]: [string, unknown]) => [key, copy(inner, [...path, key])]))
  }
}

function isSetting(path: readonly PropertyKey[]): boolean {
  return (
    (path.length === 2 && path[0] === 'settings') ||
    (path.length === 4 && path[0] === 'nodes' && path[2] === 'settings')
  )
}
