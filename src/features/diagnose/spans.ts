export interface Span {
  fromMs: number
  toMs: number
}

/** Things that have followed each other closely. */
export type Burst<T> = Span & { items: T[] }

export function bursts<T extends Span>(items: readonly T[], gapMs = 30_000): Burst<T>[] {
  const found: Burst<T>[] = []
  for (const item of items.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = found.at(-1)
    if (last === undefined || item.fromMs > last.toMs + gapMs)
      found.push({ fromMs: item.fromMs, toMs: item.toMs, items: [item] })
    else {
      last.toMs = Math.max(last.toMs, item.toMs)
      last.items.push(item)
    }
  }
  return found
}

export function overlaps(one: Span, other: Span, slackMs = 0): boolean {
  return one.fromMs <= other.toMs + slackMs && other.fromMs <= one.toMs + slackMs
}

export function during<T extends Span>(items: readonly T[], span: Span, slackMs = 0): T[] {
  return items.filter((item) => overlaps(item, span, slackMs))
}

export function lengthMs({ fromMs, toMs }: Span): number {
  return toMs - fromMs
}

/** Whether most of `inner` lies in `outer`. */
export function covers(outer: Span, inner: Span, slackMs = 0): boolean {
  return (
    Math.min(outer.toMs + slackMs, inner.toMs) - Math.max(outer.fromMs - slackMs, inner.fromMs) >= lengthMs(inner) / 2
  )
}
