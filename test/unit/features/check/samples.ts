import { parseMetrics, type DiskHistograms } from '#etcd/metrics.ts'
import type { Hardware } from '#observe/disk/hardware.ts'

/** Parses the page of a member. Each argument has the numbers of writes by their milliseconds. */
export function disk(fsync: Record<number, number>, commit: Record<number, number> = { 2: 100 }): DiskHistograms {
  const lines = Object.entries({ wal_fsync: fsync, backend_commit: commit }).flatMap(([name, counts]) => {
    const times = Object.entries(counts).flatMap(([ms, count]) => Array<number>(count).fill(Number(ms) / 1000))
    const metric = `etcd_disk_${name}_duration_seconds`
    const edges = Array.from({ length: 14 }, (_, index) => 2 ** index / 1000)
    return [
      ...edges.map((edge) => `${metric}_bucket{le="${edge}"} ${times.filter((time) => time <= edge).length}`),
      `${metric}_bucket{le="+Inf"} ${times.length}`,
      `${metric}_sum ${times.reduce((sum, time) => sum + time, 0)}`,
    ]
  })
  return parseMetrics(['etcd_server_has_leader 1', ...lines].join('\n'))?.disk as DiskHistograms
}

export function hardware(parts: Partial<Hardware> = {}, fileSystem: Partial<Hardware['data']> = {}): Hardware {
  const data = { type: 'xfs', mount: '/var/lib/etcd', freeBytes: 2 ** 36, rotates: false, ...fileSystem }
  return { cpus: 4, memoryBytes: 15e9, load: 1, isLimited: false, wal: data, data, ...parts }
}
