import { countText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { signCount, hostsOfSigns, longestMs, type DiagnosisFacts, type LoggedSign } from '../../facts.ts'
import { highest, sum } from '../../numbers.ts'
import { isInvolved, mayBeCpuQuota } from '../../signs/counter-hints.ts'
import { countAbove, hangs } from '../../signs/disks.ts'
import { bursts, during, type Burst } from '../../spans.ts'
import { listText, msText } from '../../wording.ts'

/** Finds disks that have stopped for a second or more: in etcd's log, during the measurement, or in the histograms. */
export const diskStall: Cause = {
  finding: 'disk-stall',
  explainedBy: ['disk-slow', 'disk-neighbour', 'cpu-starved', 'memory-pressure', 'defragmentation', 'host-paused'],
  find: (facts) => [
    ...bursts(facts.signs('slow-fsync')).flatMap((burst) => loggedStalls(facts, burst)),
    ...hangingDisks(facts),
    ...stallsFromHistogram(facts),
  ],
  next: () => ["find the job, snapshot or fault that held up the storage then, and give etcd's data a disk of its own"],
}

function loggedStalls(facts: DiagnosisFacts, span: Burst<LoggedSign>): Suspect[] {
  // etcd logs each fsync above one second. Ignore one or two short stalls that no client has noticed.
  if (longestMs(span.items) < 2000 && signCount(span.items) < 3 && !facts.clientsSuffer(span)) return []
  const signsOnHost = (host: string): LoggedSign[] => span.items.filter((sign) => sign.host === host)
  const lostMs = (host: string): number => sum(signsOnHost(host), ({ tookMs }) => tookMs)
  const all = hostsOfSigns(span.items)
  // Blame only the hosts that have lost at least a quarter as much time as the worst one.
  const hosts = all.filter((host) => lostMs(host) >= highest(all, lostMs) / 4)
  const spared = facts.hosts.filter(({ name, completeFromMs }) => !all.includes(name) && completeFromMs <= span.fromMs)
  const errors = during(facts.signs('disk-error'), span, 30_000)
  const evidence = [
    ...all.map(
      (host) =>
        `fsync took up to ${msText(longestMs(signsOnHost(host)))} on ${host}, and ${countText(signCount(signsOnHost(host)), 'time')} over 1 s`,
    ),
    spared.length > 0 && `it stayed below 1 s on ${listText(spared.map(({ name }) => name))}`,
    hosts.length > 1 && 'disks that stall together often share their storage',
    errors.length > 0 && `the kernel of ${listText(hostsOfSigns(errors))} logged I/O errors`,
  ]
  const message = `the ${hosts.length > 1 ? 'disks' : 'disk'} of ${listText(hosts)} stalled`
  // A CPU quota can also hold up an fsync.
  const certainty = hosts.every((host) => mayBeCpuQuota(facts, host, longestMs(signsOnHost(host))))
    ? 'possible'
    : 'certain'
  // All members write the same, so a flood does not explain the stall of a single disk.
  return [{ span, hosts, certainty, message, evidence, explainedBy: hosts.length > 1 ? ['write-flood'] : [] }]
}

function hangingDisks(facts: DiagnosisFacts): Suspect[] {
  return facts.hosts.filter(hangs).map(({ name }) => ({
    span: facts.now,
    hosts: [name],
    certainty: 'likely',
    message: `the disk of ${name} hangs`,
    evidence: ['etcd waited for the disk during the whole sample, and no fsync was seen to finish'],
  }))
}

/**
 * Finds stalls in the histogram of commits. A frozen file system blocks the write before the fsync, and etcd logs
 * nothing about that.
 */
function stallsFromHistogram(facts: DiagnosisFacts): Suspect[] {
  return facts.hosts.flatMap((host) => {
    const count = host.after ? countAbove(host.after.disk.commit, 2048) : 0
    if (count === 0) return []
    const message = `the disk of ${host.name} stalled`
    const evidence = [`since its start, ${countText(count, 'commit')} took over 2 s, as on a frozen file system`]
    // The histogram has no times, so attribute the slow commits to the latest incidents that involve this host.
    return facts.incidents
      .filter((span) => isInvolved(facts, host, span))
      .slice(-count)
      .map((span): Suspect => ({ span, hosts: [host.name], certainty: 'possible', message, evidence }))
  })
}
