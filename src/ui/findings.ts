/** Something that a command has found on a host, or in the whole cluster, with its advice. */
interface Finding {
  host: string | null | undefined
  message: string
  next: readonly string[]
}

/**
 * Prepares findings so that nothing is printed twice. Hosts with the same finding share one, whose `host` lists them.
 * If findings of several hosts differ only in their messages, they follow each other, and the last has the advice.
 * Findings of different `kindOf` stay apart.
 */
export function withoutRepeats<T extends Finding>(findings: readonly T[], kindOf: (finding: T) => unknown): T[] {
  const byAdvice = Map.groupBy(findings, (finding) =>
    finding.host
      ? JSON.stringify([kindOf(finding), finding.next, finding.next.length === 0 && finding.message])
      : finding,
  )
  return [...byAdvice.values()].flatMap((sameAdvice) =>
    [...Map.groupBy(sameAdvice, ({ message }) => message).values()].flatMap(([first, ...same], index, all) => {
      if (first === undefined) return []
      const host = first.host && [...new Set([first, ...same].map((each) => each.host))].join(', ')
      return { ...first, host, next: index === all.length - 1 ? first.next : [] }
    }),
  )
}
