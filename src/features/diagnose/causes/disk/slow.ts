import { suggest } from '#base/suggest.ts'
import type { Cause, Suspect } from '../../cause.ts'
import type { Facts } from '../../facts.ts'
import { sum } from '../../numbers.ts'
import type { HostRecord } from '../../recording.ts'
import { countAbove, slowDisks, type SlowDisk } from '../../signs/disks.ts'
import { hintsFromCounter } from '../../signs/leftovers.ts'
import { msText } from '../../wording.ts'

export const diskSlow: Cause = {
  finding: 'disk-slow',
  victimOf: ['disk-neighbour', 'cpu-starved', 'memory-pressure', 'defragmentation'],
  find: (facts) => [
    ...ownFaults(facts).map(({ host, evidence }): Suspect => ({
      span: facts.now,
      hosts: [host.name],
      certainty: 'certain',
      message: `the disk of ${host.name} is too slow`,
      evidence: [...evidence, host.sample && 'no other program of the host was seen to use this disk much'],
    })),
    ...hintsFromCounter(facts, lostMs, (host, ownMs, othersMs) => ({
      message: `the disk of ${host} was slow`,
      evidence: [`since its start, slow fsyncs have cost it over ${msText(ownMs)}, and the others ${msText(othersMs)}`],
    })),
  ],
  next: () => [`raise the disk's limit of IOPS, or move etcd's data to an SSD; to measure it: ${suggest`check`}`],
}

/** Large writes take long on any disk. */
function ownFaults(facts: Facts): SlowDisk[] {
  const slow = slowDisks(facts)
  const isFlooded = ({ host: { sample } }: SlowDisk) => sample?.etcd && sample.etcd.writtenBytes / sample.seconds > 5e6
  return slow.length > facts.hosts.length / 2 && slow.every(isFlooded) ? [] : slow
}

function lostMs({ after }: HostRecord): number | undefined {
  return after && sum([64, 128, 256, 512], (ms) => Math.max(64, ms / 2) * countAbove(after.disk.fsync, ms))
}
