import type { Cause, Suspect } from '../../cause.ts'
import type { Facts } from '../../facts.ts'
import { absencesIn, type Absence } from '../../signs/absences.ts'
import { hangs } from '../../signs/disks.ts'
import { during, lengthMs, overlaps } from '../../spans.ts'
import { listText, msText } from '../../wording.ts'

export const hostPaused: Cause = {
  finding: 'host-paused',
  victimOf: ['cpu-starved', 'memory-pressure', 'disk-slow', 'disk-neighbour', 'packet-loss'],
  find: (facts) => [
    ...absencesIn(facts)
      .filter((absence) => stoodStill(facts, absence))
      .map((span): Suspect => ({
        span,
        hosts: [span.host],
        certainty: 'likely',
        message: `${span.host} or its etcd stood still`,
        evidence: [
          `${listText(span.missedBy)} missed it for at least ${msText(lengthMs(span))}`,
          'it logged nothing meanwhile, and did not restart; a member that is only cut off would have complained',
        ],
      })),
    ...facts.hosts
      .filter(({ sample }) => sample?.etcd?.isSuspended)
      .map(({ name }): Suspect => ({
        span: facts.now,
        hosts: [name],
        certainty: 'certain',
        message: `etcd on ${name} is suspended`,
        evidence: ['a signal has stopped its process; SIGCONT lets it continue'],
      })),
  ],
  next: () => [
    'look for a snapshot, a backup or a migration of the virtual machine at that time, and exempt it from those',
  ],
}

function stoodStill(facts: Facts, absence: Absence): boolean {
  if (absence.own?.length !== 0) return false
  // A leader whose disk stalls may be silent too, but its connections stay alive.
  const hasStalled = during(facts.signs('slow-fsync'), absence).some(({ host }) => host === absence.host)
  const hangsNow =
    overlaps(absence, facts.now, 60_000) && facts.hosts.some((host) => host.name === absence.host && hangs(host))
  return absence.hasLostConnections || !(hasStalled || hangsNow)
}
