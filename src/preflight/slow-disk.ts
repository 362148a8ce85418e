import { suggest } from '#base/suggest.ts'
import type { DiskHistograms } from '#etcd/metrics.ts'
import type { Hardware } from '#observe/disk/hardware.ts'
import { limitsMs, p99Ms, slowOperations, type DiskOperation } from '#observe/disk/latency.ts'
import { networkFileSystems } from './disk-space.ts'

/** Describes a disk that is too slow for etcd, the most common cause of timeouts and of frequent elections. */
export function slowDisk(
  disk: DiskHistograms,
  hardware: Hardware | undefined,
): { code: string; message: string; next: string[] } | undefined {
  const slow = slowOperations(disk)
  if (slow.length === 0) return undefined
  const figures = slow.map((each) => `${each} ${Math.ceil(p99Ms(disk[each]) ?? 0)} ms (limit: ${limitsMs[each]})`)
  const [reason, next] = hardware === undefined ? slowDevice : likelyReason(slow, hardware)
  return {
    code: 'disk-slow',
    message: `its disk is too slow, at the 99th percentile: ${figures.join(', ')}; likely reason: ${reason}`,
    next: [next],
  }
}

type Reason = readonly [reason: string, next: string]

/** Facts that explain the latency for certain come before guesses. */
function likelyReason(slow: readonly DiskOperation[], { wal, data, isLimited, load, cpus }: Hardware): Reason {
  const { type, mount, rotates } = slow.includes('fsync') ? wal : data
  if (networkFileSystems.has(type)) return [`${mount} is on ${type}`, moveData]
  if (isLimited)
    return [
      'a cgroup limits its writes',
      'raise the limit: IOWriteIOPSMax and IOWriteBandwidthMax of the service, or that of the container',
    ]
  if (rotates) return [`${mount} is on a rotating disk`, moveData]
  if (load > 2 * cpus)
    return [`the host is overloaded (load ${load}, CPUs: ${cpus})`, 'find the busy programs (top), and move them away']
  if (!slow.includes('fsync') && wal.mount === data.mount)
    return ['large writes or a fragmented database, as fsync is fast', `look at the database: ${suggest`space`}`]
  if (mount === '/')
    return ['etcd shares the disk with the system and its logs', `see what else writes (iostat -x 1), or ${moveData}`]
  return slowDevice
}

const moveData = 'move the data to a local SSD that only etcd uses'
const slowDevice: Reason = ['the device is busy or has too few IOPS', `see its load (iostat -x 1), or ${moveData}`]
