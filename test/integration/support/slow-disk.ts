import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs'

import { docker } from '../../lab/docker.ts'
import { labHost, type NodeName } from '../../lab/lab.ts'

/**
 * Limits the writes of a host with the cgroup of its container, and returns the function that ends the limit. Returns undefined if this machine
 * cannot do that: it needs root, and a local engine with its data on a block device. `path` chooses another disk than the engine's.
 */
export async function throttleDisk(host: NodeName, iops: number, path?: string): Promise<(() => void) | undefined> {
  const id = (await docker(['inspect', '-f', '{{.Id}}', labHost(host).container])).stdout.trim()
  const root = (await docker(['info', '-f', '{{.DockerRootDir}}'])).stdout.trim()
  const file = [`docker/${id}`, `system.slice/docker-${id}.scope`]
    .flatMap((group) => [
      `/sys/fs/cgroup/blkio/${group}/blkio.throttle.write_iops_device`,
      `/sys/fs/cgroup/${group}/io.max`,
    ])
    .find((path) => existsSync(path))
  if (file === undefined) return undefined
  const [limited, free] = file.endsWith('io.max') ? [`wiops=${iops}`, 'wiops=max'] : [iops, 0]
  try {
    const disk = findDisk(path ?? root)
    writeFileSync(file, `${disk} ${limited}`)
    return () => writeFileSync(file, `${disk} ${free}`)
  } catch {
    return undefined
  }
}

/** Limits apply to whole disks, not to partitions. */
function findDisk(path: string): string {
  const { dev } = statSync(path)
  const device = `/sys/dev/block/${(dev >> 8) & 0xfff}:${(dev & 0xff) | ((dev >> 12) & 0xfff00)}`
  return readFileSync(existsSync(`${device}/partition`) ? `${device}/../dev` : `${device}/dev`, 'utf8').trim()
}

export const cannotThrottle = 'this machine cannot throttle the disk of a container'
