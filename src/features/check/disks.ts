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
import { between, histogramCount, slowOperations } from '#observe/disk/latency.ts'
import { observeWires, type ObservedMetrics } from '#observe/network/tls-endpoints.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { warnOfOlderPki } from '#preflight/certificates/pki-current.ts'
import type { Session } from '#session/session.ts'
import { missingPrograms } from '#session/stages/missing-programs.ts'
import type { DiskCheck } from './model.ts'

/** The fewest fsyncs for a meaningful histogram: during the measurement, or since the start of the member. */
const minFsyncs = { recent: 20, sinceStart: 100 }

/** The latencies of a disk, or why it could not be measured. */
export type DiskMeasured = { source: DiskCheck['source']; histograms: DiskHistograms } | { why: string; next: string[] }

/** How many seconds a measurement lasts. */
export const measuredS = 10

/**
 * Measures each host's disk by the metrics of its member, which are read before and after `meanwhile` runs. If a host
 * has no running member, or that has written too little, a throwaway etcd is started there instead. `writes` says that
 * `meanwhile` makes the members write enough. Also returns the result of `meanwhile`.
 */
export async function measureDisks<T>(
  session: Session,
  observed: ObservedState,
  meanwhile: () => Promise<T>,
  { writes } = { writes: false },
): Promise<[Map<NodeName, DiskMeasured>, T]> {
  // The certificates are needed to read the members' metrics over TLS.
  const pki = await session.state.openPki().catch(() => undefined)
  await warnOfOlderPki(session, observed, pki)
  const connections = new Map(
    [...session.connections].filter(([name]) => reached(observed, name)?.process !== undefined),
  )
  const readMetrics = () => observeWires({ ...session, connections }, wireCredentials(session.cluster, pki))
  const metricsBefore = await readMetrics()
  const canMeasureMember = (name: NodeName): boolean => {
    const metrics = metricsBefore.get(name)?.metrics
    return metrics?.kind === 'read' && (writes || !('why' in memberDisk(undefined, metrics)))
  }
  const hostsForThrowaway = reachedHosts(observed).filter(([name]) => !canMeasureMember(name))
  const [ofThrowaways, result] = await Promise.all([
    Promise.all(
      hostsForThrowaway.map(
        async ([name, hostState]) => [name, await measureThrowaway(session, name, hostState)] as const,
      ),
    ),
    meanwhile(),
  ])
  const disks = new Map(ofThrowaways)
  for (const [name, { metrics }] of await readMetrics()) {
    const measured = memberDisk(metricsBefore.get(name)?.metrics, metrics)
    // Prefer the member's own figures, but do not replace the result of a throwaway etcd with a failure.
    if (!('why' in measured) || !disks.has(name)) disks.set(name, measured)
  }
  return [disks, result]
}

/**
 * Takes a disk's latencies from two readings of a member's metrics. The histograms count from the member's start, so
 * their difference is preferred, as it shows the present state.
 */
export function memberDisk(first: ObservedMetrics | undefined, second: ObservedMetrics): DiskMeasured {
  if (second.kind === 'not-seen') return { why: second.why, next: [`find the cause: ${suggest`status`}`] }
  const { disk, startedAtMs } = second.metrics
  const before = first?.kind === 'read' && first.metrics.startedAtMs === startedAtMs ? first.metrics.disk : undefined
  const recent = before && disk && between(before, disk)
  if (recent !== undefined && (histogramCount(recent.fsync) >= minFsyncs.recent || slowOperations(recent).length > 0))
    return { source: 'member', histograms: recent }
  if (disk !== undefined && histogramCount(disk.fsync) >= minFsyncs.sinceStart)
    return { source: 'member since start', histograms: disk }
  return { why: 'the member has written too little', next: [`let it write: ${suggest`check --load s`}`] }
}

async function measureThrowaway(session: Session, host: NodeName, hostState: ReachedHost): Promise<DiskMeasured> {
  const { cluster, connections, signal } = session
  const { data, wal = data } = clusterOn(cluster, host).paths
  // etcd preallocates two WAL files of 64 MB, which must not fill the disk. A running member needs as much for itself.
  const neededMiB = hostState.process === undefined ? 256 : 512
  if ([data, wal].some((path) => (hostState.space.get(path)?.freeKiB ?? 0) < neededMiB * 1024))
    return {
      why: `a throwaway etcd needs ${neededMiB} MiB of free space`,
      next: ['free space, then run the same command again'],
    }
  // If the host lacks the inventory's release of etcd, upload it for this measurement.
  const files = (await missingPrograms(session, host, throwawayBinFolder)).filter(
    ({ path }) => path === `${throwawayBinFolder}/etcd`,
  )
  const args = [throwawayBinFolder, files[0]?.path ?? layoutOf(cluster).etcd, wal, data, String(measuredS)]
  const what = 'write to a throwaway etcd'
  const script = { text: throwawayScript, args, files }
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
const throwawayBinFolder = '/var/lib/.etcd-deploy-check'
const throwawayScript = shellFile(import.meta.url, './throwaway.sh')
