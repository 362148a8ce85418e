import { countText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { longestMs, type DiagnosisFacts } from '../../facts.ts'
import { commonEnds } from '../../signs/links.ts'
import { bursts, spanCovers, during, lengthMs } from '../../spans.ts'
import { listText, msText } from '../../wording.ts'

export const clocksDiffer: Cause = {
  finding: 'clocks-differ',
  isLatent: true,
  find: (facts) => facts.withPast(measured(facts), logged(facts)),
  next: () => ['let all hosts follow the same time servers, as with chrony'],
}

function measured({ hosts, now }: DiagnosisFacts): Suspect[] {
  const clocks = hosts.flatMap(({ name, clock }) => (clock ? [{ name, ...clock }] : []))
  return clocks.flatMap(({ name, leastMs, mostMs }): Suspect[] => {
    // Each clock's offset is known only within bounds, so take the smallest possible distance to each other clock.
    const apartMs = clocks
      .map((other) => Math.max(leastMs - other.mostMs, other.leastMs - mostMs))
      .filter((ms) => ms > 1000)
    // Blame a clock only if it is more than a second away from at least half of all clocks.
    if (apartMs.length < clocks.length / 2) return []
    const evidence = [
      `it is at least ${msText(Math.min(...apartMs))} away from the clocks of ${countText(apartMs.length, 'other host')}`,
    ]
    return [{ span: now, hosts: [name], certainty: 'certain', message: `the clock of ${name} differs`, evidence }]
  })
}

/** A single warning of clock drift may come from a late answer, so the warnings must last for 50 s. */
function logged(facts: DiagnosisFacts): Suspect[] {
  return bursts(facts.signs('clock-drift'), 70_000).flatMap((span): Suspect[] => {
    if (lengthMs(span) < 50_000 || during(facts.incidents, span).some((incident) => spanCovers(incident, span)))
      return []
    const hosts = commonEnds(span.items.map(({ host, peer = host }) => ({ host, peer })))
    const evidence = [
      `etcd measured a difference of up to ${msText(longestMs(span.items))}, far more than the round trip`,
    ]
    return [{ span, hosts, certainty: 'likely', message: `the clock of ${listText(hosts)} differed`, evidence }]
  })
}
