import { usageError } from '#base/errors.ts'
import type { AvailableBinaries } from '#binaries/get.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { Emit } from '#engine/events.ts'
import { task } from '#engine/task.ts'
import type { Architecture, BinarySource, Cluster } from '#inventory/model.ts'
import type { DesiredFile } from './file.ts'

/** The binaries to push to hosts of each architecture. Empty if they are already installed there. */
export type BinariesToPush = ReadonlyMap<Architecture, DesiredFile[]>

/** The cluster whose release of etcd is needed, and the architectures of its hosts. */
export interface BinariesNeeded {
  cluster: Cluster
  architectures: ReadonlySet<Architecture>
  /** Whether missing binaries are downloaded. Otherwise only those in the cache are used. */
  download: boolean
  emit: Emit
  signal: AbortSignal
}

/** Gets etcd's binaries onto this machine. Returns `not-at-hand` if some are not cached and `download` is false. */
export async function fetchBinaries(bring: BinariesNeeded): Promise<BinariesToPush | 'not-at-hand'> {
  const brought = await Promise.all(
    [...bring.architectures].map(async (arch) => [arch, await fetchForArchitecture(bring, arch)] as const),
  )
  if (brought.some(([, files]) => files === undefined)) return 'not-at-hand'
  return new Map(brought.map(([arch, files]) => [arch, files ?? []]))
}

async function fetchForArchitecture(
  { cluster, download, emit, signal }: BinariesNeeded,
  arch: Architecture,
): Promise<DesiredFile[] | undefined> {
  const source = sourceFor(cluster, arch)
  const request = { source, version: cluster.version, arch, signal }
  const { cachedBinaries, getBinaries } = await import('#binaries/get.ts')
  const cached = await cachedBinaries(request)
  if (cached !== undefined) return filesOf(cluster, cached)
  if (!download) return undefined
  const verb = source.kind === 'source' ? 'build' : 'get'
  const taskInfo = { id: `binaries-${arch}`, what: `${verb} etcd ${cluster.version} for ${arch}` }
  const onProgress = (done: number, total: number | undefined): void =>
    emit({
      type: 'progress',
      ...taskInfo,
      host: 'controller',
      done,
      unit: 'bytes',
      ...(total === undefined ? {} : { total }),
    })
  return filesOf(cluster, await task(emit, taskInfo, () => getBinaries({ ...request, onProgress })))
}

function sourceFor(cluster: Cluster, arch: Architecture): BinarySource {
  const { binaries } = cluster
  if (typeof (binaries as BinarySource).kind === 'string') return binaries as BinarySource
  const source = (binaries as Partial<Record<Architecture, BinarySource>>)[arch]
  if (source !== undefined) return source
  throw usageError(`the inventory has no binaries for ${arch}, the architecture of some hosts`, `add binaries.${arch}`)
}

function filesOf(cluster: Cluster, binaries: AvailableBinaries): DesiredFile[] {
  if (binaries.kind === 'installed') return []
  const layout = layoutOf(cluster)
  return (['etcd', 'etcdctl', 'etcdutl'] as const).flatMap((name) => {
    const file = binaries.files[name]
    if (file === undefined) return []
    const { path, size, sha256, blake2b, gzip } = file
    return [
      {
        path: layout[name],
        mode: 0o755,
        owner: 'root',
        group: 'root',
        shows: 'binary' as const,
        content: { kind: 'file' as const, path, size, sha256, blake2b, ...(gzip && { gzip }) },
      },
    ]
  })
}
