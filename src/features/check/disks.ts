import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { wireCredentials } from '#desired/peer-port.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { parseMetrics, type DiskHistograms } from '#etcd/metrics.ts'
import type { NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { between, countOf, slowOperations } from '#observe/disk/latency.ts'
import { observeWires, type ObservedMetrics } from '#observe/network/tls-endpoints.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { missingPrograms } from '#session/stages/missing-programs.ts'
import type { DiskCheck } from './model.ts'

export type DiskMeasured = { source: DiskCheck['source']; histograms: DiskHistograms } | { why: string; next: string[] }

export const measuredS = 10

/**
 * Reads running members before and after `meanwhile`. Hosts without a running member get a throwaway etcd, and so do
 * those of members that have written too little, unless `meanwhile` makes them write.
 */
export async function measureDisks<T>(
  session: Session,
  observed: ObservedState,
  meanwhile: () => Promise<T>,
  { writes } = { writes: false },
): Promise<[Map<NodeName, DiskMeasured>, T]> {
  const pki = await session.state.openPki().catch(() => undefined)
  const connections = new Map(
    [...session.connections].filter(([name]) => reached(observed, name)?.process !== undefined),
  )
  const read = () => observeWires({ ...session, connections }, wireCredentials(session.cluster, pki))
  const first = await read()
  const hasFigures = (name: NodeName): boolean => {
    const metrics = first.get(name)?.metrics
    return metrics?.kind === 'read' && (writes || !('why' in memberDisk(undefined, metrics)))
  }
  const others = reachedHosts(observed).filter(([name]) => !hasFigures(name))
  const [ofThrowaways, result] = await Promise.all([
    Promise.all(others.map(async ([name, on]) => [name, await throwaway(session, name, on)] as const)),
    meanwhile(),
  ])
  const disks = new Map(ofThrowaways)
  for (const [name, { metrics }] of await read()) {
    const own = memberDisk(first.get(name)?.metrics, metrics)
    if (!('why' in own) || !disks.has(name)) disks.set(name, own)
  }
  return [disks, result]
}

/** The histograms count from the start of the member, so only their difference shows the present state. */
export function memberDisk(first: ObservedMetrics | undefined, second: ObservedMetrics): DiskMeasured {
  if (second.kind === 'not-seen') return { why: second.why, next: [`find the cause: ${suggest`status`}`] }
  const { disk, startedAtMs } = second.metrics
  const before = first?.kind === 'read' && first.metrics.startedAtMs === startedAtMs ? first.metrics.disk : undefined
  const recent = before && disk && between(before, disk)
  if (recent !== undefined && (countOf(recent.fsync) >= 20 || slowOperations(recent).length > 0))
    return { source: 'member', histograms: recent }
  if (disk !== undefined && countOf(disk.fsync) >= 100) return { source: 'member since start', histograms: disk }
  return { why: 'the member has written too little', next: [`let it write: ${suggest`check --load s`}`] }
}

async function throwaway(session: Session, host: NodeName, on: ReachedHost): Promise<DiskMeasured> {
  const { cluster, connections, signal } = session
  const { data, wal = data } = clusterOn(cluster, host).paths
  // etcd reserves two log files of 64 MB, which must not fill the disk. A running member needs as much for itself.
  const neededMiB = on.process === undefined ? 256 : 512
  if ([data, wal].some((path) => (on.space.get(path)?.freeKiB ?? 0) < neededMiB * 1024))
    return {
      why: `a throwaway etcd needs ${neededMiB} MiB of free space`,
      next: ['free space, then run the same command again'],
    }
  const files = (await missingPrograms(session, host, programs)).filter(({ path }) => path === `${programs}/etcd`)
  const args = [programs, files[0]?.path ?? layoutOf(cluster).etcd, wal, data, String(measuredS)]
  const what = 'write to a throwaway etcd'
  const script = { text, args, files }
  const { stdout, stderr } = await runScript(hostOf(connections, host), script, { what, signal, timeoutMs: 600_000 })
  const [, first, second] = stdout.split('#@ metrics\n').map((page) => parseMetrics(page)?.disk)
  if (first !== undefined && second !== undefined)
    return { source: 'throwaway etcd', histograms: between(first, second) }
  const next = `fix the cause above; ${suggest`plan`} checks the directories and binaries`
  throw new DeployError({
    host,
    message: `the disk of ${data} cannot be measured`,
    tried: what,
    answered: stderr,
    next,
  })
}

/** The directory for the throwaway etcd's binaries. Some hosts mount /tmp and the data directory with `noexec`. */
const programs = '/var/lib/.etcd-deploy-check'
const text = shellFile(import.meta.url, './throwaway.sh')
