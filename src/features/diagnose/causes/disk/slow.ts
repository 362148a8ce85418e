import { suggest } from '#base/suggest.ts'
import type { Cause, Suspect } from '../../cause.ts'
import type { DiagnosisFacts } from '../../facts.ts'
import { sum } from '../../numbers.ts'
import type { HostRecord } from '../../recording.ts'
import { hintsFromCounter } from '../../signs/counter-hints.ts'
import { countAbove, slowDisks, type SlowDisk } from '../../signs/disks.ts'
import { msText } from '../../wording.ts'

export const diskSlow: Cause = {
  finding: 'disk-slow',
  explainedBy: ['disk-neighbour', 'cpu-starved', 'memory-pressure', 'defragmentation'],
  find: (facts) => [
    ...slowWithoutFlood(facts).map(({ host, evidence }): Suspect => ({
      span: facts.now,
      hosts: [host.name],
      certainty: 'certain',
      message: `the disk of ${host.name} is too slow`,
      evidence: [...evidence, host.sample && 'no other program of the host was seen to use this disk much'],
    })),
    ...hintsFromCounter(facts, lostMs, (host, hostMs, othersMs) => ({
      message: `the disk of ${host} was slow`,
      evidence: [
        `since its start, slow fsyncs have cost it over ${msText(hostMs)}, and the others ${msText(othersMs)}`,
      ],
    })),
  ],
  next: () => [`raise the disk's limit of IOPS, or move etcd's data to an SSD; to measure it: ${suggest`check`}`],
}

/**
 * Returns the slow disks, unless most hosts have one and etcd writes heavily on each: large writes are slow on any
 * disk.
 */
function slowWithoutFlood(facts: DiagnosisFacts): SlowDisk[] {
  const slow = slowDisks(facts)
  const isFlooded = ({ host: { sample } }: SlowDisk) => sample?.etcd && sample.etcd.writtenBytes / sample.seconds > 5e6
  return slow.length > facts.hosts.length / 2 && slow.every(isFlooded) ? [] : slow
}

/** A low estimate of the time in slow fsyncs since the start. An fsync counts as the highest edge that it exceeds. */
function lostMs({ after }: HostRecord): number | undefined {
  return after && sum([64, 128, 256, 512], (ms) => Math.max(64, ms / 2) * countAbove(after.disk.fsync, ms))
}
