import { suggest } from '#base/suggest.ts'
import { histogramCount, slowOperations } from '#observe/disk/latency.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import type { StatusReading } from './reading.ts'

/** Warns of members with a slow disk. Only their hosts are read again, for the likely reason. */
export async function readSlowDisks(
  context: ObserveContext,
  wire: StatusReading['wire'],
): Promise<StatusReading['warnings']> {
  const warnings = [...wire].map(async ([host, { metrics }]) => {
    const disk = metrics.kind === 'read' ? metrics.metrics.disk : undefined
    // Ignore a member with few writes, as the first ones are slowed by its own start.
    if (disk === undefined || histogramCount(disk.fsync) < 100 || slowOperations(disk).length === 0) return []
    const { readHardware } = await import('#observe/disk/hardware.ts')
    const { slowDisk } = await import('#preflight/slow-disk.ts')
    const slowness = slowDisk(disk, await readHardware(context, host).catch(() => undefined))
    return slowness === undefined
      ? []
      : [{ host, ...slowness, next: [...slowness.next, measureNow()], severity: 'note' as const }]
  })
  return (await Promise.all(warnings)).flat()
}

function measureNow(): string {
  return `these figures count from the start of the member; for the present ones, and their cause: ${suggest`diagnose`}`
}
