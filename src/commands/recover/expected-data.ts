import { hostOf } from '../../engine/observe.ts'
import { BrokenDatabase } from '../../etcd/bbolt-bytes.ts'
import { readMeta } from '../../etcd/bbolt-meta.ts'
import { compareVersions } from '../../etcd/versions.ts'
import type { NodeName } from '../../inventory/model.ts'
import { pushedVersion } from '../../observe/pushed-version.ts'
import { reached, type ObservedState } from '../../observe/state.ts'
import type { SnapshotFacts } from '../../preflight/data/snapshot.ts'
import { databaseOf } from '../../session/restore/copy-database.ts'
import type { Session } from '../../session/session.ts'
import { readable, type Found } from './sources.ts'

/** Describes the data that `recover` will restore, as far as this is possible before the survivors are stopped. */
export async function expectedData(
  session: Session,
  seen: ObservedState,
  sources: readonly Found[],
  from: string | undefined,
): Promise<SnapshotFacts> {
  const usable = sources.filter(({ name, isOfOtherCluster }) =>
    from === undefined ? isOfOtherCluster !== true : name === from,
  )
  const survivors = usable.filter(({ kind }) => kind === 'survivor').map(({ name }) => name)
  const [first] = usable
  if (survivors.length === 0 && first !== undefined) return readable(session, first)
  const sizes = await Promise.all(survivors.map((name) => sizesOn(session, name)))
  const hosts = survivors.flatMap((name) => reached(seen, name) ?? [])
  const versions = hosts.flatMap((on) => on.etcd?.status?.version ?? pushedVersion(session.cluster, on) ?? [])
  return {
    file: `the database of ${survivors.join(', ')}`,
    sizeBytes: Math.max(0, ...sizes.map(({ sizeBytes }) => sizeBytes)),
    totalSizeBytes: Math.max(0, ...sizes.map(({ totalSizeBytes }) => totalSizeBytes)),
    // During an upgrade, the data has the format of the oldest member.
    clusterVersion: versions.toSorted(compareVersions)[0] ?? null,
    authEnabled: hosts.some(({ etcd }) => etcd?.refusesReads === true && (etcd.status?.errors ?? []).length === 0),
  }
}

/** The first pages of a database tell how much of the file it uses, also while its member is stopped. */
async function sizesOn(
  { cluster, connections, signal }: Session,
  host: NodeName,
): Promise<{ sizeBytes: number; totalSizeBytes: number }> {
  const script = { text: readStart, args: [databaseOf(cluster, host)] }
  const options = { what: 'read the size of the database', signal, timeoutMs: 30_000 }
  const { blocks } = await hostOf(connections, host).run([script], options)
  const [size = '', encoded = ''] = (blocks[0]?.stdout ?? '').split('\n')
  const sizeBytes = Number(size)
  const start = Buffer.alloc(startBytes)
  start.write(encoded, 'base64')
  try {
    const { pages, pageSize } = readMeta((at, length) => start.subarray(at, at + length), sizeBytes)
    return { sizeBytes, totalSizeBytes: pages * pageSize }
  } catch (error) {
    if (!(error instanceof BrokenDatabase)) throw error
    // The comparison of the sources reports such a database, and never chooses it.
    return { sizeBytes: 0, totalSizeBytes: 0 }
  }
}

/** Both meta pages, also with the largest page size. */
const startBytes = 65_536 + 512
const readStart = `stat -c %s -- "$1"; head -c ${startBytes} -- "$1" | base64 -w 0`
