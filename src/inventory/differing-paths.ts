import { isDeepStrictEqual } from 'node:util'

import { isRecord } from '#base/is-record.ts'

/** The keys at which the values of two inventories differ. A list counts as one value. */
export function differingPaths(one: unknown, other: unknown): string[][] {
  if (!isRecord(one) || !isRecord(other)) return isDeepStrictEqual(one, other) ? [] : [[]]
  return Object.keys({ ...one, ...other }).flatMap((key) =>
    differingPaths(one[key], other[key]).map((path) => [key, ...path]),
  )
}
