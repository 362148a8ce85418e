import { readMeta } from '#etcd/snapshot/bbolt-meta.ts'
import type { HostFile } from '#observe/data/host-file.ts'
import { unlessFailing, readOnHost } from '#observe/data/read-pages.ts'
import type { SnapshotFacts } from '#preflight/data/snapshot-fits.ts'
import type { Session } from '#session/session.ts'

/** Describes the largest of these databases by their first pages, which can be read while a member runs. */
export async function largestDatabase(session: Session, databases: readonly HostFile[]): Promise<SnapshotFacts> {
  // The comparison of the sources reports a database that cannot be read, and never chooses it.
  const metas = await Promise.all(databases.map((file) => unlessFailing(session, readOnHost(session, file, readMeta))))
  return {
    file: `the database of ${databases.map(({ host }) => host).join(', ')}`,
    sizeBytes: Math.max(0, ...databases.map(({ sizeBytes }, index) => (metas[index] ? sizeBytes : 0))),
    totalSizeBytes: Math.max(0, ...metas.map((meta) => (meta ? meta.pages * meta.pageSize : 0))),
  }
}
