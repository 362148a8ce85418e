import type { Histogram } from '#etcd/metrics.ts'
import { between, countOf, limitsMs, p99Ms } from '#observe/disk/latency.ts'
import type { Facts } from '../facts.ts'
import { highest, ratio } from '../numbers.ts'
import type { HostRecord } from '../recording.ts'
import { msText, percent } from '../wording.ts'

export interface SlowDisk {
  host: HostRecord
  evidence: string[]
}

/** The disks that are slow during the sample. */
export function slowDisks(facts: Facts): SlowDisk[] {
  const slow = facts.hosts.filter(isSlow)
  const others = facts.hosts.filter((host) => !slow.includes(host)).flatMap((host) => sampled(host)?.fsync ?? [])
  const ofOthers = others.length === 0 ? '' : `; on the others ${msText(highest(others, meanMs))} on average`
  return slow.map((host) => {
    const lines = Object.entries(sampled(host) ?? {}).flatMap(([name, each]) => {
      if (countOf(each) === 0) return []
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
  const fsync = sampled(host)?.fsync
  return host.sample?.etcd?.blockedShare === 1 && (fsync === undefined || countOf(fsync) === 0)
}

/** The number of samples above a time. */
export function countAbove(histogram: Histogram, ms: number): number {
  return countOf(histogram) - (histogram.buckets.findLast(([edgeMs]) => edgeMs <= ms)?.[1] ?? 0)
}

function isSlow(host: HostRecord): boolean {
  const disk = sampled(host)
  if (disk === undefined) return false
  // The measured time includes the wait for a processor afterwards.
  const { waitMs = 0, runMs = 0 } = host.sample?.etcd ?? {}
  const factor = 2 + Math.min(8, ratio(waitMs, runMs) / 3)
  const exceeds = (histogram: Histogram, limitMs: number): boolean =>
    meanMs(histogram) > limitMs && countAbove(histogram, limitMs) >= Math.max(2, countOf(histogram) / 5)
  return exceeds(disk.fsync, factor * limitsMs.fsync) || exceeds(disk.commit, 3 * factor * limitsMs.commit)
}

function sampled({ before, after }: HostRecord) {
  return before && after && between(before.disk, after.disk)
}

function meanMs(histogram: Histogram): number {
  return ratio(histogram.sumMs, countOf(histogram))
}
