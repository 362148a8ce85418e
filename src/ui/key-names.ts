import { cleanLine } from './text.ts'
import { countText } from './units.ts'

const maxNames = 10
const maxPrefixes = 5

/** Keys are in Latin-1. Of a long list, names only the keys that look like a lock, and counts the others by their prefix. */
export function namesText(keys: readonly string[]): string {
  const { locks = [], others = [] } = Object.groupBy(keys, (key) =>
    /leader|lock|elect/i.test(key) ? 'locks' : 'others',
  )
  if (keys.length <= maxNames) return [...locks, ...others].map(keyText).join(', ')
  const groups = Map.groupBy([...locks.slice(maxNames), ...others], (key) => /^\/?[^/]+\//.exec(key)?.[0] ?? '')
  const largest = [...groups]
    .filter(([prefix]) => prefix !== '')
    .toSorted(([, a], [, b]) => b.length - a.length)
    .slice(0, maxPrefixes)
  const named = locks.slice(0, maxNames)
  const rest = largest.reduce((remaining, [, group]) => remaining - group.length, keys.length - named.length)
  const counts = largest.map(([prefix, group]) => `${countText(group.length, 'key')} in ${keyText(prefix)}`)
  return [...named.map(keyText), ...counts, ...(rest > 0 ? [countText(rest, 'other key')] : [])].join(', ')
}

function keyText(key: string): string {
  return cleanLine(Buffer.from(key, 'latin1').toString(), 100)
}
