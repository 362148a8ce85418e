import { countText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { longestMs, type Facts } from '../../facts.ts'
import { commonEnds } from '../../signs/links.ts'
import { bursts, covers, during, lengthMs } from '../../spans.ts'
import { listText, msText } from '../../wording.ts'

export const clocksDiffer: Cause = {
  finding: 'clocks-differ',
  isLatent: true,
  find: (facts) => facts.withPast(measured(facts), logged(facts)),
  next: () => ['let all hosts follow the same time servers, as with chrony'],
}

function measured({ hosts, now }: Facts): Suspect[] {
  const clocks = hosts.flatMap(({ name, clock }) => (clock ? [{ name, ...clock }] : []))
  return clocks.flatMap(({ name, leastMs, mostMs }): Suspect[] => {
    const apartMs = clocks
      .map((other) => Math.max(leastMs - other.mostMs, other.leastMs - mostMs))
      .filter((ms) => ms > 1000)
    if (apartMs.length < clocks.length / 2) return []
    const evidence = [
      `it is at least ${msText(Math.min(...apartMs))} away from the clocks of ${countText(apartMs.length, 'other host')}`,
    ]
    return [{ span: now, hosts: [name], certainty: 'certain', message: `the clock of ${name} differs`, evidence }]
  })
}

/** A single report may be a late answer. */
function logged(facts: Facts): Suspect[] {
  return bursts(facts.signs('clock-drift'), 70_000).flatMap((span): Suspect[] => {
    if (lengthMs(span) < 50_000 || during(facts.incidents, span).some((incident) => covers(incident, span))) return []
    const hosts = commonEnds(span.items.map(({ host, peer = host }) => ({ host, peer })))
    const evidence = [
      `etcd measured a difference of up to ${msText(longestMs(span.items))}, far more than the round trip`,
    ]
    return [{ span, hosts, certainty: 'likely', message: `the clock of ${listText(hosts)} differed`, evidence }]
  })
}
