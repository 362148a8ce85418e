import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { BrokenDatabase } from '#etcd/snapshot/bbolt-bytes.ts'
import { readMeta } from '#etcd/snapshot/bbolt-meta.ts'
import type { NodeName } from '#inventory/model.ts'
import type { Session } from '#session/session.ts'
import { databaseOf } from './copy-database.ts'
import type { SnapshotFacts } from './snapshot-fits.ts'

/** Describes the largest database of these members, before they are stopped for a copy. */
export async function largestDatabase(session: Session, hosts: readonly NodeName[]): Promise<SnapshotFacts> {
  const sizes = await Promise.all(hosts.map((name) => sizesOn(session, name)))
  return {
    file: `the database of ${hosts.join(', ')}`,
    sizeBytes: Math.max(0, ...sizes.map(({ sizeBytes }) => sizeBytes)),
    totalSizeBytes: Math.max(0, ...sizes.map(({ totalSizeBytes }) => totalSizeBytes)),
  }
}

/** The first pages of a database tell how much of the file it uses, also while its member is stopped. */
async function sizesOn(
  { cluster, connections, signal }: Session,
  host: NodeName,
): Promise<{ sizeBytes: number; totalSizeBytes: number }> {
  const script = { text: readStart, args: [databaseOf(cluster, host), String(startBytes)] }
  const options = { what: 'read the size of the database', signal, timeoutMs: 30_000 }
  const { stdout } = await runScript(hostOf(connections, host), script, options)
  const [size = '', encoded = ''] = stdout.split('\n')
  const sizeBytes = /^\d{1,15}$/.test(size) ? Number(size) : 0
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
const readStart = shellFile(import.meta.url, './read-database-start.sh')
