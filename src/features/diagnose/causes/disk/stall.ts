import { countText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { countOf, hostsOf, longestMs, type Facts, type Sign } from '../../facts.ts'
import { highest, sum } from '../../numbers.ts'
import { countAbove, hangs } from '../../signs/disks.ts'
import { isInvolved, mayBeQuota } from '../../signs/leftovers.ts'
import { bursts, during, type Burst } from '../../spans.ts'
import { listText, msText } from '../../wording.ts'

export const diskStall: Cause = {
  finding: 'disk-stall',
  victimOf: ['disk-slow', 'disk-neighbour', 'cpu-starved', 'memory-pressure', 'defragmentation', 'host-paused'],
  find: (facts) => [
    ...bursts(facts.signs('slow-fsync')).flatMap((burst) => logged(facts, burst)),
    ...hanging(facts),
    ...counted(facts),
  ],
  next: () => ["find the job, snapshot or fault that held up the storage then, and give etcd's data a disk of its own"],
}

function logged(facts: Facts, span: Burst<Sign>): Suspect[] {
  if (longestMs(span.items) < 2000 && countOf(span.items) < 3 && !facts.hurts(span)) return []
  const on = (host: string): Sign[] => span.items.filter((sign) => sign.host === host)
  const lostMs = (host: string): number => sum(on(host), ({ tookMs }) => tookMs)
  const all = hostsOf(span.items)
  const hosts = all.filter((host) => lostMs(host) >= highest(all, lostMs) / 4)
  const spared = facts.hosts.filter(({ name, completeFromMs }) => !all.includes(name) && completeFromMs <= span.fromMs)
  const errors = during(facts.signs('disk-error'), span, 30_000)
  const evidence = [
    ...all.map(
      (host) =>
        `fsync took up to ${msText(longestMs(on(host)))} on ${host}, and ${countText(countOf(on(host)), 'time')} over 1 s`,
    ),
    spared.length > 0 && `it stayed below 1 s on ${listText(spared.map(({ name }) => name))}`,
    hosts.length > 1 && 'disks that stall together often share their storage',
    errors.length > 0 && `the kernel of ${listText(hostsOf(errors))} logged I/O errors`,
  ]
  const message = `the ${hosts.length > 1 ? 'disks' : 'disk'} of ${listText(hosts)} stalled`
  const certainty = hosts.every((host) => mayBeQuota(facts, host, longestMs(on(host)))) ? 'possible' : 'certain'
  // All members write the same, so a flood does not explain the stall of a single disk.
  return [{ span, hosts, certainty, message, evidence, victimOf: hosts.length > 1 ? ['write-flood'] : [] }]
}

function hanging(facts: Facts): Suspect[] {
  return facts.hosts.filter(hangs).map(({ name }) => ({
    span: facts.now,
    hosts: [name],
    certainty: 'likely',
    message: `the disk of ${name} hangs`,
    evidence: ['etcd waited for the disk during the whole sample, and no fsync was seen to finish'],
  }))
}

/** A frozen file system holds up the write before the fsync, and etcd logs nothing about that. */
function counted(facts: Facts): Suspect[] {
  return facts.hosts.flatMap((host) => {
    const count = host.after ? countAbove(host.after.disk.commit, 2048) : 0
    if (count === 0) return []
    const message = `the disk of ${host.name} stalled`
    const evidence = [`since its start, ${countText(count, 'commit')} took over 2 s, as on a frozen file system`]
    return facts.incidents
      .filter((span) => isInvolved(facts, host, span))
      .slice(-count)
      .map((span): Suspect => ({ span, hosts: [host.name], certainty: 'possible', message, evidence }))
  })
}
