import { fstatSync } from 'node:fs'
import { open } from 'node:fs/promises'

import { createSecretFile } from '#base/secret-files.ts'
import type { Continuation, Continued } from './continued.ts'
import type { JobName } from './jobs.ts'
import type { Lock } from './locks.ts'
import { runJob } from './run-job.ts'
import { withSnapshotFile } from './snapshot-file.ts'

/**
 * Continues a snapshot up to a later revision: writes the new snapshot `file`, which must not exist, from the snapshot
 * `base` and the file `changes`, which has the later writes in the format of `changeRecords`. Like the other functions
 * here, it reads large files in a worker thread (`runJob`).
 */
export async function writeContinued(
  paths: { base: string; changes: string; file: string },
  facts: Omit<Continuation, 'changes' | 'output'>,
  signal: AbortSignal,
): Promise<Exclude<Continued, { unwritten: string }>> {
  const changes = await open(paths.changes, 'r')
  const output = await createSecretFile(paths.file).catch(async (error: unknown) => {
    await changes.close()
    throw error
  })
  try {
    const continuation = { ...facts, changes: changes.fd, output: output.fd }
    const result = await withSnapshotFile(paths.base, ({ descriptor }) => {
      // The size only decides whether the job needs a thread.
      const sizeBytes = fstatSync(descriptor).size + fstatSync(changes.fd).size
      return runJob('continued', { descriptor, sizeBytes, continuation }, { signal })
    })
    // The job returns a failed write as text, because an error loses its fields between threads. Rebuild the error.
    if ('unwritten' in result) throw Object.assign(new Error(result.unwritten), { syscall: 'write' })
    return result
  } finally {
    await Promise.all([changes.close(), output.close()])
  }
}

/** Equal for two snapshots with the same keys, values, revisions and leases. */
export function readPresentKeysHash(file: string, signal: AbortSignal): Promise<string> {
  return runJobOnFile(file, 'presentKeysHash', signal)
}

/** The TTLs with which the leases of a snapshot were granted, in seconds. */
export function readLeaseTtls(file: string, signal: AbortSignal): Promise<Map<bigint, number>> {
  return runJobOnFile(file, 'leaseTtls', signal)
}

/** One key of each lease in a snapshot, in Latin-1. */
export function readLeasedKeys(file: string, signal: AbortSignal): Promise<Map<bigint, string>> {
  return runJobOnFile(file, 'leasedKeys', signal)
}

/** The keys with short leases in a snapshot, such as the locks and leader keys of clients. */
export function locksInFile(file: string, signal: AbortSignal): Promise<Lock[]> {
  return runJobOnFile(file, 'locks', signal)
}

function runJobOnFile<N extends JobName>(file: string, job: N, signal: AbortSignal) {
  return withSnapshotFile(file, ({ descriptor }) =>
    runJob(job, { descriptor, sizeBytes: fstatSync(descriptor).size }, { signal }),
  )
}
