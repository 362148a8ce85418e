import { countText } from '#ui/units.ts'
import { signCount, hostsOfSigns, type DiagnosisFacts, type LoggedSign } from '../facts.ts'
import type { WarningJson } from '../model.ts'
import { ranked } from '../numbers.ts'
import { bursts, during, type Burst, type TimeSpan } from '../spans.ts'
import { listText } from '../wording.ts'

/** Counts all warnings and errors by their message, the most frequent first. */
export function warningsOf(facts: DiagnosisFacts, incidents: readonly TimeSpan[]): WarningJson[] {
  const unusual = unusualWarnings(facts)
  const notable = new Set([
    ...frequentBursts(facts).flatMap(({ items }) => items),
    ...unusual.filter((sign) => during(incidents, sign, 2000).length > 0),
  ])
  return byMessage(allWarnings(facts)).map((signs) => {
    const { message = '', level = 'warn', error = null, atMs = 0 } = signs[0] ?? {}
    const from = new Date(atMs).toISOString()
    const to = new Date(signs.at(-1)?.atMs ?? 0).toISOString()
    // The kind `warning` means that the parser does not know the message.
    const notice = signs.some((sign) => sign.kind === 'warning' && notable.has(sign))
    return { message, error, level, count: signCount(signs), hosts: hostsOfSigns(signs), from, to, notice }
  })
}

/**
 * The unusual warnings that repeat within minutes, outside of commands and downtimes. For an error, one line is enough.
 */
export function frequentBursts(facts: DiagnosisFacts): Burst<LoggedSign>[] {
  const expected = [...facts.runs, ...facts.downtimes]
  // The others keep complaining for some seconds after a member is back.
  const unplanned = unusualWarnings(facts).filter((sign) => during(expected, sign, 6000).length === 0)
  return byMessage(unplanned)
    .flatMap((signs) => bursts(signs, 300_000))
    .filter(({ items }) => signCount(items) >= 5 || items.some(({ level }) => level !== 'warn'))
}

/** Leaves out the warnings of each start and stop, and those about health checks and rejected callers. */
export function unusualWarnings(facts: DiagnosisFacts): LoggedSign[] {
  const routine = [
    ...facts.withEarlier('start').map(({ host, atMs }) => ({ host, fromMs: atMs - 2000, toMs: atMs + 2000 })),
    ...facts.withEarlier('stop').map(({ host, atMs }) => ({ host, fromMs: atMs, toMs: atMs + 10_000 })),
  ]
  return allWarnings(facts)
    .filter(({ kind }) => kind !== 'port-probe' && kind !== 'client-rejected')
    .filter((sign) => sign.level === 'fatal' || !during(routine, sign).some(({ host }) => host === sign.host))
}

/** One line for each of the most frequent messages. */
export function warningLines(signs: readonly LoggedSign[]): string[] {
  return byMessage(signs)
    .slice(0, 5)
    .map((same) => {
      const peers = [...new Set(same.flatMap(({ peer }) => peer ?? []))].toSorted()
      const about = peers.length > 0 ? ` about ${listText(peers)}` : ''
      return `${listText(hostsOfSigns(same))} logged ${countText(signCount(same), 'time')}${about}: ${warningText(same[0] ?? {})}`
    })
}

export function warningText({ message, error }: { message?: string | undefined; error?: string | null | undefined }) {
  return `"${message}"${error && error !== message ? ` (${error})` : ''}`
}

function allWarnings({ all, recording }: DiagnosisFacts): LoggedSign[] {
  return all.filter(({ message, atMs }) => message !== undefined && atMs >= recording.sinceMs)
}

function byMessage(signs: readonly LoggedSign[]): LoggedSign[][] {
  return ranked(Map.groupBy(signs, ({ message, error }) => `${message}:${error}`).values(), signCount)
}
