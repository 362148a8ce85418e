import { bytesText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { ranked } from '../../numbers.ts'
import { slowDisks } from '../../signs/disks.ts'

/** Finds another program that keeps etcd's disk busy during the sample, the measurement at `facts.now`. */
export const diskNeighbour: Cause = {
  finding: 'disk-neighbour',
  explainedBy: ['memory-pressure'],
  find: (facts) =>
    slowDisks(facts).flatMap(({ host: { name, sample }, evidence }): Suspect[] => {
      // Ignore journald: it writes much because etcd logs warnings about the slow disk.
      const programs = sample?.programs.filter((each) => !each.name.startsWith('systemd-journal')) ?? []
      const [program] = ranked(programs, ({ diskBytes }) => diskBytes)
      if (sample === undefined || program === undefined) return []
      const programBytesPerS = program.diskBytes / sample.seconds
      const etcdBytesPerS = (sample.etcd?.writtenBytes ?? 0) / sample.seconds
      // A program's counters cover all disks, so check that etcd's disk has other traffic than etcd's.
      const onThisDisk = (sample.deviceBytes ?? Infinity) / sample.seconds - etcdBytesPerS
      // The journal of the file system can add a multiple of etcd's own writes to the disk's traffic.
      if (
        programBytesPerS < Math.max(200_000, 2 * etcdBytesPerS) ||
        onThisDisk < Math.min(programBytesPerS / 2, 200_000 + 10 * etcdBytesPerS)
      )
        return []
      const doubt = sample.deviceBytes === undefined && 'whether both use the same disk is unknown'
      const rates = `${program.name} reads and writes ${bytesText(programBytesPerS)} a second, and etcd writes ${bytesText(etcdBytesPerS)}`
      const message = `${program.name} keeps the disk of ${name} busy`
      return [{ span: facts.now, hosts: [name], certainty: 'likely', message, evidence: [...evidence, rates, doubt] }]
    }),
  next: () => ["move that program or etcd's data to another disk, or limit the program with IOWriteBandwidthMax="],
}
