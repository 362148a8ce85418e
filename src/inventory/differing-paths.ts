import { isDeepStrictEqual } from 'node:util'

/** The keys at which the values of two inventories differ. A list counts as one value. */
export function differingPaths(one: unknown, other: unknown): string[][] {
  if (!isRecord(one) || !isRecord(other)) return isDeepStrictEqual(one, other) ? [] : [[]]
  return Object.keys({ ...one, ...other }).flatMap((key) =>
    differingPaths(one[key], other[key]).map((path) => [key, ...path]),
  )
}

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
