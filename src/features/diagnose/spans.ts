export interface TimeSpan {
  fromMs: number
  toMs: number
}

/** Items that follow each other closely in time, and the span that they cover. */
export type Burst<T> = TimeSpan & { items: T[] }

export function bursts<T extends TimeSpan>(items: readonly T[], gapMs = 30_000): Burst<T>[] {
  const groups: Burst<T>[] = []
  for (const item of items.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = groups.at(-1)
    if (last === undefined || item.fromMs > last.toMs + gapMs)
      groups.push({ fromMs: item.fromMs, toMs: item.toMs, items: [item] })
    else {
      last.toMs = Math.max(last.toMs, item.toMs)
      last.items.push(item)
    }
  }
  return groups
}

export function overlaps(one: TimeSpan, other: TimeSpan, slackMs = 0): boolean {
  return one.fromMs <= other.toMs + slackMs && other.fromMs <= one.toMs + slackMs
}

export function during<T extends TimeSpan>(items: readonly T[], span: TimeSpan, slackMs = 0): T[] {
  return items.filter((item) => overlaps(item, span, slackMs))
}

export function lengthMs({ fromMs, toMs }: TimeSpan): number {
  return toMs - fromMs
}

/** Whether most of `inner` lies in `outer`. */
export function spanCovers(outer: TimeSpan, inner: TimeSpan, slackMs = 0): boolean {
  return (
    Math.min(outer.toMs + slackMs, inner.toMs) - Math.max(outer.fromMs - slackMs, inner.fromMs) >= lengthMs(inner) / 2
  )
}
