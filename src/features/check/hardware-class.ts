import type { CheckJson, HostCheck } from './model.ts'

/**
 * The classes come from etcd's "Hardware recommendations". The IOPS here are sequential. The example machines in that
 * document list concurrent IOPS, which fsync does not measure.
 */
const classes = [
  { name: 'small', cpus: 2, memoryGiB: 8, iops: 50, serves: 'up to 100 clients, 200 requests a second, 100 MB' },
  { name: 'medium', cpus: 4, memoryGiB: 16, iops: 50, serves: 'up to 500 clients, 1000 requests a second, 500 MB' },
  { name: 'large', cpus: 8, memoryGiB: 32, iops: 500, serves: 'up to 1500 clients, 10000 requests a second, 1 GB' },
  { name: 'xlarge', cpus: 16, memoryGiB: 64, iops: 500, serves: 'over 1500 clients, 10000 requests a second, 1 GB' },
] as const

type Host = Pick<HostCheck, 'cpus' | 'memoryBytes' | 'disk'>

/** The weakest host decides, because every member can become the leader. */
export function hardwareClass(hosts: readonly Host[]): { name: CheckJson['hardwareClass']; text: string } {
  const reached = classes.findLast((each) => lacking(hosts, each).length === 0)
  const next = classes.find((each) => lacking(hosts, each).length > 0)
  const suitability =
    reached === undefined ? 'only for tests' : `for a cluster of class ${reached.name} (${reached.serves})`
  const more = next === undefined ? '' : `; class ${next.name} needs ${lacking(hosts, next).join(' and ')}`
  return { name: reached?.name ?? 'tests', text: suitability + more }
}

function lacking(hosts: readonly Host[], { cpus, memoryGiB, iops }: (typeof classes)[number]): string[] {
  const needs: [string, (host: Host) => boolean][] = [
    [`${cpus} CPUs`, (host) => host.cpus >= cpus],
    // Accept 85 %: one of etcd's example machines has 7.5 GB instead of 8, and the kernel reserves some memory.
    [`${memoryGiB} GiB of memory`, (host) => host.memoryBytes >= 0.85 * memoryGiB * 2 ** 30],
    [`${iops} sequential IOPS`, (host) => (host.disk?.sequentialIops ?? iops) >= iops],
  ]
  return needs.filter(([, has]) => !hosts.every(has)).map(([text]) => text)
}
