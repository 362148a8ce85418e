import { sum } from '../numbers.ts'

/**
 * Shortens a key to its first two parts, or for Kubernetes to its resource. This is stricter than in `space --keys`,
 * because people publish the result: it never has the last part of a key, and ends before a part that looks like an ID.
 */
export function prefixOf(key: string): string {
  const resource =
    /^\/registry\/(?:[a-z\d-]{1,30}\.[a-z\d.-]{1,35}\/)?(?:services\/(?=endpoints\/))?[a-z]{1,40}\//.exec(key)
  if (resource !== null) return resource[0]
  // The parts of a key are separated by slashes, or by colons if it has no slash.
  const firstParts = key.includes('/') ? /^(\/?)([^/]*\/)?([^/]*\/)?/ : /^()([^:]*:)?([^:]*:)?/
  const [, root = '', ...parts] = firstParts.exec(key) ?? []
  // A harmless part is a short word, with at most a small number at its end. Anything else may be an ID.
  const end = parts.findIndex(
    (part: string | undefined) => !/^[A-Za-z_][a-z_.-]{0,23}(?:\d\d?[a-z]?)?[/:]$/.test(part ?? ''),
  )
  return root + parts.slice(0, end === -1 ? undefined : end).join('')
}

/**
 * If one parent has many second parts, these may be private names, such as those of customers. The returned function
 * shortens such a prefix to its parent, unless the prefix has more than half of the parent's weight.
 */
export function withoutNames(uses: readonly { prefix: string; weight: number }[]): (prefix: string) => string {
  const kept = new Set<string>()
  for (const below of Map.groupBy(uses, ({ prefix }) => parentOf(prefix)).values()) {
    const total = sum(below, ({ weight }) => weight)
    const parts = Map.groupBy(below, ({ prefix }) => prefix)
    for (const [prefix, prefixUses] of parts)
      if (parts.size <= 3 || sum(prefixUses, ({ weight }) => weight) > total / 2) kept.add(prefix)
  }
  return (prefix) => (kept.has(prefix) ? prefix : parentOf(prefix))
}

function parentOf(prefix: string): string {
  return /^(?!\/registry\/).[^/:]*[/:]/.exec(prefix)?.[0] ?? prefix
}
