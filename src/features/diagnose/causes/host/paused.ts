import type { Cause, Suspect } from '../../cause.ts'
import { hostsOfSigns, type DiagnosisFacts } from '../../facts.ts'
import { ranked } from '../../numbers.ts'
import { absencesIn, type Absence } from '../../signs/absences.ts'
import { mayBeCpuQuota } from '../../signs/counter-hints.ts'
import { hangs } from '../../signs/disks.ts'
import { during, lengthMs, overlaps, type TimeSpan } from '../../spans.ts'
import { vacancies } from '../../symptoms/outages.ts'
import { listText, msText } from '../../wording.ts'

/**
 * Finds times in which a host or its etcd stood still, as during a snapshot of a virtual machine. The common sign is
 * that the member has logged nothing meanwhile.
 */
export const hostPaused: Cause = {
  finding: 'host-paused',
  explainedBy: [
    'cpu-starved',
    'memory-pressure',
    'disk-slow',
    'disk-neighbour',
    'packet-loss',
    'file-limit',
    'peer-port-blocked',
  ],
  find: (facts) => [
    ...missedByPeers(facts),
    ...unnoticedByPeers(facts),
    ...silentWithoutLeader(facts),
    ...suspended(facts),
  ],
  next: () => [
    'look for a snapshot, a backup or a migration of the virtual machine at that time, and exempt it from those',
  ],
}

function missedByPeers(facts: DiagnosisFacts): Suspect[] {
  return absencesIn(facts).flatMap((span) => {
    const line = `${listText(span.missedBy)} got no answer from it`
    // A CPU quota also stops a process briefly.
    const certainty = lengthMs(span) < 500 || mayBeCpuQuota(facts, span.host, lengthMs(span)) ? 'possible' : 'likely'
    return stoodStill(facts, span) ? suspect(span.host, span, certainty, line) : []
  })
}

/** Finds short pauses by one very slow request, because peers log nothing if a follower is away for some seconds. */
function unnoticedByPeers(facts: DiagnosisFacts): Suspect[] {
  return facts.incidents.flatMap(({ items }) => {
    const [worst] = ranked(items, lengthMs)
    if (worst === undefined || lengthMs(worst) < 3000 || hostsOfSigns(items).length > 1) return []
    const logged = facts.all.filter(({ atMs }) => atMs > worst.fromMs + 500 && atMs < worst.toMs - 500)
    if (hostsOfSigns(logged).includes(worst.host) || waitedForDisk(facts, worst)) return []
    return suspect(worst.host, worst, 'possible', `a request took ${msText(lengthMs(worst))}, and only there`)
  })
}

/** Finds voters that logged nothing while the cluster had no leader. A running voter would have called an election. */
function silentWithoutLeader(facts: DiagnosisFacts): Suspect[] {
  const long = vacancies(facts).filter((span) => lengthMs(span) >= 5000)
  return long.flatMap(({ fromMs, toMs }) =>
    facts.hosts
      .filter(({ name }) => facts.recording.voters?.includes(name) !== false)
      .flatMap(({ name: host, completeFromMs, gaps }) => {
        const span = { host, fromMs, toMs }
        const isLogComplete = completeFromMs <= fromMs && !gaps.includes('log') && !gaps.includes('log-level')
        const logged = facts.all.filter(
          ({ kind, atMs }) => !kind.startsWith('job-') && atMs > fromMs && atMs < toMs - 2000,
        )
        const hasLoggedOrWasDown = hostsOfSigns([...logged, ...during(facts.downtimes, span)]).includes(host)
        if (!isLogComplete || hasLoggedOrWasDown || waitedForDisk(facts, span)) return []
        const certainty = during(facts.about(host, 'peer-lost'), span).length > 0 ? 'likely' : 'possible'
        return suspect(host, span, certainty, 'it called no election, although the cluster had no leader')
      }),
  )
}

function suspended({ hosts, now }: DiagnosisFacts): Suspect[] {
  const line = 'a signal has stopped its process; SIGCONT lets it continue'
  return hosts.flatMap(({ name, sample }) => (sample?.etcd?.isSuspended ? suspect(name, now, 'certain', line) : []))
}

function suspect(host: string, span: TimeSpan, certainty: Suspect['certainty'], line: string): Suspect {
  const evidence = [line, 'it logged nothing meanwhile, whereas a member that is only cut off complains']
  return { span, hosts: [host], certainty, message: `${host} or its etcd stood still`, evidence }
}

function stoodStill(facts: DiagnosisFacts, absence: Absence): boolean {
  // `own` has what the member has logged during its absence. A leader whose disk stalls may be silent too, but its
  // connections stay alive.
  return absence.own?.length === 0 && (absence.hasLostConnections || !waitedForDisk(facts, absence))
}

function waitedForDisk(facts: DiagnosisFacts, span: TimeSpan & { host: string }): boolean {
  if (during(facts.on(span.host, 'slow-fsync'), span).length > 0) return true
  const host = facts.hosts.find(({ name }) => name === span.host)
  return host !== undefined && hangs(host) && overlaps(span, facts.now, 60_000)
}
