import type { Access } from '../../instruments/linearizable.ts'

/**
 * Answers the same question as `conflictIn` by trying every order (Wing and Gong, "Testing and Verifying Concurrent Objects", 1993). It
 * is too slow for more than a few accesses, but simple enough to be correct.
 */
export function hasOrder(remaining: Access[], held = 0): boolean {
  if (remaining.every(({ type, endMs }) => type === 'write' && endMs === Infinity)) return true
  return remaining.some((next) => {
    const others = remaining.filter((other) => other !== next)
    if (others.some(({ endMs }) => endMs < next.beginMs)) return false
    return next.type === 'write' ? hasOrder(others, next.seq) : next.seq === held && hasOrder(others, held)
  })
}
