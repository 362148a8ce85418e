import { bytesText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { ranked } from '../../numbers.ts'
import { slowDisks } from '../../signs/disks.ts'

export const diskNeighbour: Cause = {
  finding: 'disk-neighbour',
  victimOf: ['memory-pressure'],
  find: (facts) =>
    slowDisks(facts).flatMap(({ host: { name, sample }, evidence }): Suspect[] => {
      // The journal grows because etcd complains.
      const programs = sample?.programs.filter((each) => !each.name.startsWith('systemd-journal')) ?? []
      const [program] = ranked(programs, ({ diskBytes }) => diskBytes)
      if (sample === undefined || program === undefined) return []
      const [other, own] = [program.diskBytes / sample.seconds, (sample.etcd?.writtenBytes ?? 0) / sample.seconds]
      // The counters of a program include all its disks.
      const onThisDisk = (sample.deviceBytes ?? Infinity) / sample.seconds - own
      // The log of the file system can add a multiple of etcd's own writes.
      if (other < Math.max(200_000, 2 * own) || onThisDisk < Math.min(other / 2, 200_000 + 10 * own)) return []
      const doubt = sample.deviceBytes === undefined && 'whether both use the same disk is unknown'
      const rates = `${program.name} reads and writes ${bytesText(other)} a second, and etcd writes ${bytesText(own)}`
      const message = `${program.name} keeps the disk of ${name} busy`
      return [{ span: facts.now, hosts: [name], certainty: 'likely', message, evidence: [...evidence, rates, doubt] }]
    }),
  next: () => ["move that program or etcd's data to another disk, or limit the program with IOWriteBandwidthMax="],
}
