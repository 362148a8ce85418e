import { suggest } from '#base/suggest.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { hostsOfSigns, type DiagnosisFacts } from '../../facts.ts'
import { bursts, during, lengthMs, type Burst } from '../../spans.ts'
import { isLongDowntime, type Downtime } from '../../symptoms/downtimes.ts'
import { clockText, listText, msText } from '../../wording.ts'

/** An orderly stop counts as planned, and is reported only if it costs the quorum, lasts long or happens repeatedly. */
export const memberStopped: Cause = {
  finding: 'member-stopped',
  find(facts) {
    const stops = facts.downtimes.filter(({ began, hasEnded }) => began === 'stop' && hasEnded)
    const costly = stops.filter((stop) => during(facts.outages, stop).length > 0 || isLongDowntime(facts, stop))
    // `isOurs`: a command of etcd-deploy has stopped the member.
    const rest = stops.filter((stop) => !stop.isOurs && !costly.includes(stop))
    const repeated = [...Map.groupBy(rest, ({ host }) => host).values()]
      .flatMap((hostStops) => bursts(hostStops, 600_000))
      .filter(({ items }) => items.length >= 3)
    return [
      ...bursts(costly, 0).map((span) => suspect(facts, span, hostsOfSigns(span.items).length > 1 ? ' at once' : '')),
      ...repeated.map((span) => suspect(facts, span, ' again and again')),
    ]
  },
  next: () => [
    'find the package update, reboot, health check or script that stopped etcd, and let it spare etcd',
    `for work on the hosts that keeps the quorum: ${suggest`exec --rolling -- COMMAND`}`,
  ],
}

function suspect(facts: DiagnosisFacts, span: Burst<Downtime>, how: string): Suspect {
  const hosts = hostsOfSigns(span.items)
  const evidence = span.items.slice(-6).map((stop) => {
    const boot = during(facts.on(stop.host, 'boot'), stop).length > 0 ? ' and a reboot' : ''
    const by = stop.isOurs ? ', during a command of etcd-deploy' : ''
    return `${stop.host} was stopped at ${clockText(stop.fromMs)}${by}, and was back after ${msText(lengthMs(stop))}${boot}`
  })
  return { span, hosts, certainty: 'certain', message: `etcd was stopped on ${listText(hosts)}${how}`, evidence }
}
