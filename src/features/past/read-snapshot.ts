import { statSync } from 'node:fs'
import { basename } from 'node:path'

import { task } from '#engine/task.ts'
import { snapshotToRestore, servedRevision, type SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import type { Session } from '#session/session.ts'

/** Verifies and reads a file on the controller, and shows the progress if that takes long. */
export function readSnapshot(
  { emit, signal }: Pick<Session, 'emit' | 'signal'>,
  file: string,
  options: { skipHashCheck?: boolean } = {},
): Promise<SnapshotToRestore> {
  const { skipHashCheck = false } = options
  if (!isLargeFile(file)) return snapshotToRestore(file, { skipHashCheck, signal })
  return task(emit, { id: 'read-snapshot', what: `verify ${basename(file)}` }, (onProgress) =>
    snapshotToRestore(file, { skipHashCheck, signal, onProgress }),
  )
}

/** Also false if the file cannot be read, which the snapshot's reader then reports. */
export function isLargeFile(file: string): boolean {
  try {
    return isLarge({ sizeBytes: statSync(file).size })
  } catch {
    return false
  }
}

/**
 * Whether to restore on one member and add the others as learners. Each learner takes some seconds to join, so it is
 * faster to upload a small database to all members.
 */
export function isLarge({
  sizeBytes,
  totalSizeBytes = sizeBytes,
}: {
  sizeBytes: number
  totalSizeBytes?: number | undefined
}): boolean {
  return totalSizeBytes >= 32 * 2 ** 20
}

/** The revision that a member with this data reports. Returns 0 for a file that only etcd's own tools can read. */
export function revisionOfFile({ file, revision, totalSizeBytes }: SnapshotToRestore): number {
  return revision === undefined || totalSizeBytes === undefined ? 0 : servedRevision({ file, revision, totalSizeBytes })
}
