type Measure<T> = (item: T) => number | undefined

export function sum<T>(items: readonly T[], measure: Measure<T>): number {
  return items.reduce((total, item) => total + (measure(item) ?? 0), 0)
}

/** Returns 0 without items. */
export function highest<T>(items: readonly T[], measure: Measure<T>): number {
  return items.reduce((max, item) => Math.max(max, measure(item) ?? 0), 0)
}

/** The largest first. */
export function ranked<T>(items: Iterable<T>, measure: Measure<T>): T[] {
  return [...items].toSorted((a, b) => (measure(b) ?? 0) - (measure(a) ?? 0))
}

export function ratio(part: number, total: number): number {
  return total > 0 ? part / total : 0
}
