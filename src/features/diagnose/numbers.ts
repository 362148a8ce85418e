type Measure<T> = (item: T) => number | undefined

export function sum<T>(items: readonly T[], of: Measure<T>): number {
  return items.reduce((total, item) => total + (of(item) ?? 0), 0)
}

/** Returns 0 without items. */
export function highest<T>(items: readonly T[], of: Measure<T>): number {
  return items.reduce((most, item) => Math.max(most, of(item) ?? 0), 0)
}

/** The largest first. */
export function ranked<T>(items: Iterable<T>, of: Measure<T>): T[] {
  return [...items].toSorted((a, b) => (of(b) ?? 0) - (of(a) ?? 0))
}

export function ratio(part: number, whole: number): number {
  return whole > 0 ? part / whole : 0
}
