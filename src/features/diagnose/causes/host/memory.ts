import { bytesText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { ranked } from '../../numbers.ts'
import { numberText } from '../../wording.ts'

/** Finds members that lack memory, and read pages back from the disk during the measurement (`facts.now`). */
export const memoryPressure: Cause = {
  finding: 'memory-pressure',
  find: (facts) =>
    facts.hosts.flatMap(({ name, sample, after }): Suspect[] => {
      if (sample?.etcd === undefined) return []
      const { majorFaults, memoryLimitHits, memoryLimitBytes, swapBytes } = sample.etcd
      // Page faults alone prove nothing: a member that has just started also reads its pages from the disk.
      const isShort = memoryLimitHits > 0 || swapBytes > 0 || sample.availableBytes < sample.memoryBytes / 10
      if (!isShort || majorFaults / sample.seconds < (facts.clientsSuffer(facts.now, name) ? 5 : 20)) return []
      const [program] = ranked(sample.programs, ({ memoryBytes }) => memoryBytes)
      const evidence = [
        `it had to read ${numberText(majorFaults / sample.seconds)} pages a second back from the disk`,
        memoryLimitHits > 0 && memoryLimitBytes !== undefined
          ? `its cgroup is at its limit of ${bytesText(memoryLimitBytes)}`
          : `${bytesText(sample.availableBytes)} of ${bytesText(sample.memoryBytes)} are available`,
        swapBytes > 0 && `${bytesText(swapBytes)} of it are in swap`,
        after &&
          `it holds ${bytesText(after.figures.memoryBytes)}, and its database has ${bytesText(after.figures.sizeBytes)}`,
        program &&
          program.memoryBytes > (after?.figures.memoryBytes ?? 0) &&
          `${program.name} holds ${bytesText(program.memoryBytes)}`,
      ]
      return [
        { span: facts.now, hosts: [name], certainty: 'certain', message: `etcd on ${name} lacks memory`, evidence },
      ]
    }),
  next: () => ['raise the limit or add memory: etcd needs room for its whole database, besides its own memory'],
}
