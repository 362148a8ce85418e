import type { Cause, Suspect } from '../../cause.ts'
import { hostsOf, type Facts } from '../../facts.ts'
import { ranked } from '../../numbers.ts'
import { absencesIn, type Absence } from '../../signs/absences.ts'
import { hangs } from '../../signs/disks.ts'
import { mayBeQuota } from '../../signs/leftovers.ts'
import { during, lengthMs, overlaps, type Span } from '../../spans.ts'
import { vacancies } from '../../symptoms/outages.ts'
import { listText, msText } from '../../wording.ts'

export const hostPaused: Cause = {
  finding: 'host-paused',
  victimOf: [
    'cpu-starved',
    'memory-pressure',
    'disk-slow',
    'disk-neighbour',
    'packet-loss',
    'file-limit',
    'peer-port-blocked',
  ],
  find: (facts) => [...missed(facts), ...unnoticed(facts), ...mute(facts), ...suspended(facts)],
  next: () => [
    'look for a snapshot, a backup or a migration of the virtual machine at that time, and exempt it from those',
  ],
}

function missed(facts: Facts): Suspect[] {
  return absencesIn(facts).flatMap((span) => {
    const line = `${listText(span.missedBy)} got no answer from it`
    const certainty = lengthMs(span) < 500 || mayBeQuota(facts, span.host, lengthMs(span)) ? 'possible' : 'likely'
    return stoodStill(facts, span) ? suspect(span.host, span, certainty, line) : []
  })
}

/** The others log nothing about a follower that is away for some seconds. */
function unnoticed(facts: Facts): Suspect[] {
  return facts.incidents.flatMap(({ items }) => {
    const [worst] = ranked(items, lengthMs)
    if (worst === undefined || lengthMs(worst) < 3000 || hostsOf(items).length > 1) return []
    const logged = facts.all.filter(({ atMs }) => atMs > worst.fromMs + 500 && atMs < worst.toMs - 500)
    if (hostsOf(logged).includes(worst.host) || waitedForDisk(facts, worst)) return []
    return suspect(worst.host, worst, 'possible', `a request took ${msText(lengthMs(worst))}, and only there`)
  })
}

/** A running member calls an election if the cluster has no leader. */
function mute(facts: Facts): Suspect[] {
  const long = vacancies(facts).filter((span) => lengthMs(span) >= 5000)
  return long.flatMap(({ fromMs, toMs }) =>
    facts.hosts
      .filter(({ name }) => facts.recording.voters?.includes(name) !== false)
      .flatMap(({ name: host, completeFromMs, gaps }) => {
        const span = { host, fromMs, toMs }
        const isKnown = completeFromMs <= fromMs && !gaps.includes('log') && !gaps.includes('log-level')
        const logged = facts.all.filter(
          ({ kind, atMs }) => !kind.startsWith('job-') && atMs > fromMs && atMs < toMs - 2000,
        )
        const isExcused = hostsOf([...logged, ...during(facts.downtimes, span)]).includes(host)
        if (!isKnown || isExcused || waitedForDisk(facts, span)) return []
        const certainty = during(facts.about(host, 'peer-lost'), span).length > 0 ? 'likely' : 'possible'
        return suspect(host, span, certainty, 'it called no election, although the cluster had no leader')
      }),
  )
}

function suspended({ hosts, now }: Facts): Suspect[] {
  const line = 'a signal has stopped its process; SIGCONT lets it continue'
  return hosts.flatMap(({ name, sample }) => (sample?.etcd?.isSuspended ? suspect(name, now, 'certain', line) : []))
}

function suspect(host: string, span: Span, certainty: Suspect['certainty'], line: string): Suspect {
  const evidence = [line, 'it logged nothing meanwhile, whereas a member that is only cut off complains']
  return { span, hosts: [host], certainty, message: `${host} or its etcd stood still`, evidence }
}

function stoodStill(facts: Facts, absence: Absence): boolean {
  // A leader whose disk stalls may be silent too, but its connections stay alive.
  return absence.own?.length === 0 && (absence.hasLostConnections || !waitedForDisk(facts, absence))
}

function waitedForDisk(facts: Facts, span: Span & { host: string }): boolean {
  if (during(facts.on(span.host, 'slow-fsync'), span).length > 0) return true
  const host = facts.hosts.find(({ name }) => name === span.host)
  return host !== undefined && hangs(host) && overlaps(span, facts.now, 60_000)
}
