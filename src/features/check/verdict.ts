import { warningOf } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import { quotaOf } from '#etcd/quota.ts'
import { timingOf } from '#etcd/releases/setting-rules.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { offsetsOf } from '#observe/clock-offsets.ts'
import type { Hardware } from '#observe/disk/hardware.ts'
import { histogramCount, limitsMs, p99Ms, slowOperations } from '#observe/disk/latency.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { clockProblems } from '#preflight/clocks.ts'
import { spaceProblems } from '#preflight/disk-space.ts'
import { slowDisk } from '#preflight/slow-disk.ts'
import { bytesText } from '#ui/units.ts'
import type { DiskMeasured } from './disks.ts'
import { hardwareClass } from './hardware-class.ts'
import type { CheckJson, DiskCheck, Finding, HostCheck, LoadResult } from './model.ts'
import { timingFor } from './timing.ts'

/** All that `check` has measured. For a disk that could not be measured, `disks` has the reason, `why`. */
export interface Measured {
  cluster: Cluster
  observed: ObservedState
  hosts: readonly MeasuredHost[]
  disks: ReadonlyMap<NodeName, DiskMeasured>
  /** The result of `etcdctl check perf`. Null without `--load`. */
  load: LoadResult | null
  /** Warnings that do not come from the measurements. */
  advice?: readonly Problem[]
}

interface MeasuredHost {
  node: Node
  hardware: Hardware
  roundTripsMs: HostCheck['roundTripsMs']
}

/** Judges the measurements of `check`: whether the hosts suit etcd, and for which size of cluster. */
export function verdictOf(measured: Measured): CheckJson {
  const { cluster, observed, load } = measured
  const hosts = measured.hosts.map((host) => hostCheck(measured, host))
  const roundTrips = hosts.flatMap(({ roundTripsMs }) => Object.values(roundTripsMs))
  const longestRoundTripMs = Math.max(0, ...roundTrips.filter((ms) => ms !== null))
  const causes = Object.entries({
    'a slow disk': measured.hosts.flatMap((host) => slowDisks(measured, host)),
    'an unfit or full file system': measured.hosts.flatMap((host) => fileSystemFindings(measured, host)),
    'unreachable peers': measured.hosts.flatMap(unreachedPeers),
    'an election timeout that is too short for the network': shortTimeout(cluster, longestRoundTripMs),
    'a failed performance check': failedLoad(load),
  }).filter(([, findings]) => findings.length > 0)
  const { name, text } = hardwareClass(hosts)
  const verdictOpening = isCheckComplete({ hosts })
    ? 'These'
    : 'Not every disk was measured. If their disks are fast enough, these'
  return {
    v: 1,
    type: 'check',
    cluster: cluster.name,
    verdict:
      causes.length === 0
        ? `${verdictOpening} hosts suit etcd ${text}.`
        : `These hosts do not suit etcd: ${causes.map(causeText).join('; ')}.`,
    suits: causes.length === 0,
    hardwareClass: name,
    hosts,
    recommended: roundTrips.includes(null) ? null : timingFor(longestRoundTripMs),
    load,
    problems: causes.flatMap(([, findings]) => findings),
    warnings: [
      ...[...measured.disks].flatMap(uncertainDisk),
      ...measured.hosts.flatMap((host) => littleSpace(measured, host)),
      ...(measured.advice ?? []).map(findingOf),
      ...clockProblems(observed).map(findingOf),
    ],
  }
}

/** Whether every disk was measured. */
export function isCheckComplete({ hosts }: Pick<CheckJson, 'hosts'>): boolean {
  return hosts.every(({ disk }) => disk !== null)
}

function causeText([cause, findings]: [string, Finding[]]): string {
  const hosts = [...new Set(findings.flatMap(({ host }) => host ?? []))]
  return hosts.length === 0 ? cause : `${cause} on ${hosts.join(', ')}`
}

function hostCheck({ observed, disks }: Measured, { node: { name }, hardware, roundTripsMs }: MeasuredHost): HostCheck {
  const { cpus, memoryBytes, data } = hardware
  const [clock = null] = offsetsOf(observed)
    .filter((each) => each.name === name)
    .map(({ least, most }) => ({ offsetMs: Math.round((least + most) / 2), errorMs: Math.ceil((most - least) / 2) }))
  const fileSystem = { type: data.type, mount: data.mount, freeBytes: data.freeBytes }
  return { name, cpus, memoryBytes, fileSystem, clock, disk: diskCheck(disks.get(name)), roundTripsMs }
}

function diskCheck(disk: DiskMeasured | undefined): DiskCheck | null {
  if (disk === undefined || 'why' in disk) return null
  const { fsync, commit } = disk.histograms
  return {
    source: disk.source,
    fsyncs: histogramCount(fsync),
    fsyncP99Ms: p99Ms(fsync) ?? null,
    commitP99Ms: p99Ms(commit) ?? null,
    sequentialIops: fsync.sumMs > 0 ? Math.round((1000 * histogramCount(fsync)) / fsync.sumMs) : null,
  }
}

function slowDisks({ disks }: Measured, { node: { name: host }, hardware }: MeasuredHost): Finding[] {
  const disk = disks.get(host)
  if (disk === undefined || 'why' in disk) return []
  const slowness = slowDisk(disk.histograms, hardware)
  if (slowness !== undefined) return [{ host, ...slowness }]
  if (histogramCount(disk.histograms.fsync) > 0) return []
  return [{ host, message: 'its disk has not finished a single write', next: ['look for errors of the device: dmesg'] }]
}

/** Warns if a disk was not measured, or exceeds a limit with too few slow writes to call it slow. */
function uncertainDisk([host, disk]: [NodeName, DiskMeasured]): Finding[] {
  if ('why' in disk) return [{ host, message: `its disk was not measured: ${disk.why}`, next: disk.next }]
  const { fsync, commit } = disk.histograms
  const isAbove = (p99Ms(fsync) ?? 0) > limitsMs.fsync || (p99Ms(commit) ?? 0) > limitsMs.commit
  if (!isAbove || slowOperations(disk.histograms).length > 0) return []
  return [
    {
      host,
      message: 'fewer than five slow writes lift its 99th percentile above the limit',
      next: ['run the command again, to see whether this repeats'],
    },
  ]
}

function fileSystemFindings({ cluster, observed }: Measured, { node }: MeasuredHost): Finding[] {
  const hostState = reached(observed, node.name)
  // `hasQuorum: false` only shortens the advice, which would otherwise suggest deleting old copies of the data.
  return hostState === undefined ? [] : spaceProblems(cluster, node, hostState, { hasQuorum: false }).map(findingOf)
}

function unreachedPeers({ node, roundTripsMs }: MeasuredHost): Finding[] {
  const peers = Object.keys(roundTripsMs).filter((name) => roundTripsMs[name] === null)
  if (peers.length === 0) return []
  const next = ['check the addresses in the inventory, and open the port in the firewalls']
  return [{ host: node.name, message: `it does not reach the peer port of ${peers.join(', ')}`, next }]
}

function shortTimeout({ nodes }: Cluster, longestMs: number): Finding[] {
  const electionMs = Math.min(...nodes.map(({ settings }) => timingOf(settings).electionMs))
  if (electionMs >= 10 * longestMs) return []
  const message = `the election timeout of ${electionMs} ms is less than ten round trips of ${Math.ceil(longestMs)} ms`
  return [{ host: null, message, next: [suggest`check --write`] }]
}

function failedLoad(load: LoadResult | null): Finding[] {
  if (load === null || load.passed) return []
  const next = ['if your clients write that much, give etcd faster disks or more CPUs']
  return [{ host: null, message: `the cluster is too slow for load ${load.size}`, next }]
}

function littleSpace({ observed }: Measured, { node, hardware: { data } }: MeasuredHost): Finding[] {
  const quota = quotaOf(node.settings['quota-backend-bytes']) ?? Infinity
  const needed = 2 * quota - (reached(observed, node.name)?.etcd?.status?.dbSizeBytes ?? 0)
  if (quota === Infinity || data.freeBytes >= needed) return []
  const message = `${bytesText(data.freeBytes)} are free on ${data.mount}; a full database and its copy during a defragmentation need ${bytesText(needed)}`
  return [{ host: node.name, message, next: ['make the disk larger, or lower quota-backend-bytes'] }]
}

function findingOf({ error }: Problem): Finding {
  return { ...warningOf(error), host: error.host ?? null }
}
