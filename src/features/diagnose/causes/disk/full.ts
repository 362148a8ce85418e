import { bytesText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { walFileBytes } from '../../signs/space.ts'
import { bursts } from '../../spans.ts'

export const diskFull: Cause = {
  finding: 'disk-full',
  find: (facts) =>
    facts.hosts.flatMap(({ name, sample }) => {
      const freeBytes = sample?.freeDiskBytes
      const logged = bursts(facts.on(name, 'disk-full'))
      return [...logged, ...((freeBytes ?? Infinity) < walFileBytes ? [facts.now] : [])].map((span): Suspect => ({
        span,
        hosts: [name],
        certainty: 'certain',
        message: `the disk of ${name} ${span === facts.now ? 'is' : 'was'} full`,
        evidence: [
          logged.length > 0 && 'etcd logged "no space left on device"',
          freeBytes !== undefined &&
            `${bytesText(freeBytes)} are free now, and each file of the WAL needs ${bytesText(walFileBytes)}`,
        ],
      }))
    }),
  next: () => ["free space on that disk or enlarge it, but delete nothing in etcd's data directory"],
}
