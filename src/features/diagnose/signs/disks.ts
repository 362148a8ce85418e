import type { Histogram } from '#etcd/metrics.ts'
import { between, histogramCount, limitsMs, p99Ms } from '#observe/disk/latency.ts'
import type { DiagnosisFacts } from '../facts.ts'
import { highest, ratio } from '../numbers.ts'
import type { HostRecord } from '../recording.ts'
import { msText, percent } from '../wording.ts'

/** A host with a slow disk, and the lines for the report that show it. */
export interface SlowDisk {
  host: HostRecord
  evidence: string[]
}

/** The disks that are slow during the sample, the ten seconds in which the hosts were measured. */
export function slowDisks(facts: DiagnosisFacts): SlowDisk[] {
  const slow = facts.hosts.filter(isSlow)
  const others = facts.hosts
    .filter((host) => !slow.includes(host))
    .flatMap((host) => histogramsOfSample(host)?.fsync ?? [])
  const ofOthers = others.length === 0 ? '' : `; on the others ${msText(highest(others, meanMs))} on average`
  return slow.map((host) => {
    const lines = Object.entries(histogramsOfSample(host) ?? {}).flatMap(([name, each]) => {
      if (histogramCount(each) === 0) return []
      const figures = `${msText(meanMs(each))} on average, and ${msText(p99Ms(each) ?? 0)} at the 99th percentile`
      return [`${name} takes ${figures}${name === 'fsync' ? ofOthers : ''}`]
    })
    const blocked = host.sample?.etcd?.blockedShare ?? 0
    return {
      host,
      evidence: blocked === 0 ? lines : [...lines, `etcd waited for the disk in ${percent(blocked)} of the sample`],
    }
  })
}

/** No write has finished, although etcd has waited for the disk throughout. */
export function hangs(host: HostRecord): boolean {
  const fsync = histogramsOfSample(host)?.fsync
  return host.sample?.etcd?.blockedShare === 1 && (fsync === undefined || histogramCount(fsync) === 0)
}

/** The number of samples in the histogram that took longer than `ms`. */
export function countAbove(histogram: Histogram, ms: number): number {
  return histogramCount(histogram) - (histogram.buckets.findLast(([edgeMs]) => edgeMs <= ms)?.[1] ?? 0)
}

function isSlow(host: HostRecord): boolean {
  const disk = histogramsOfSample(host)
  if (disk === undefined) return false
  // A measured fsync includes the wait for a processor afterwards, so raise the limits on a busy host.
  const { waitMs = 0, runMs = 0 } = host.sample?.etcd ?? {}
  const factor = 2 + Math.min(8, ratio(waitMs, runMs) / 3)
  const exceeds = (histogram: Histogram, limitMs: number): boolean =>
    meanMs(histogram) > limitMs && countAbove(histogram, limitMs) >= Math.max(2, histogramCount(histogram) / 5)
  return exceeds(disk.fsync, factor * limitsMs.fsync) || exceeds(disk.commit, 3 * factor * limitsMs.commit)
}

function histogramsOfSample({ before, after }: HostRecord) {
  return before && after && between(before.disk, after.disk)
}

function meanMs(histogram: Histogram): number {
  return ratio(histogram.sumMs, histogramCount(histogram))
}
