import { fstatSync } from 'node:fs'
import { open } from 'node:fs/promises'

import type { Continuation, Continued } from './continued.ts'
import type { JobName } from './jobs.ts'
import type { Lock } from './locks.ts'
import { runJob } from './run-job.ts'
import { withSnapshotFile } from './snapshot-file.ts'

/** Writes `file`, which must not exist, from the snapshot `base` and a file of `changeRecords`. */
export async function writeContinued(
  paths: { base: string; changes: string; file: string },
  facts: Omit<Continuation, 'changes' | 'output'>,
  signal: AbortSignal,
): Promise<Exclude<Continued, { unwritten: string }>> {
  const changes = await open(paths.changes, 'r')
  const output = await open(paths.file, 'wx+', 0o600).catch(async (error: unknown) => {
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
    if ('unwritten' in result) throw Object.assign(new Error(result.unwritten), { syscall: 'write' })
    return result
  } finally {
    await Promise.all([changes.close(), output.close()])
  }
}

/** Equal for two snapshots with the same keys, values, revisions and leases. */
export function presentKeysHashOf(file: string, signal: AbortSignal): Promise<string> {
  return runOn(file, 'presentKeysHash', signal)
}

/** The TTLs with which the leases of a snapshot were granted, in seconds. */
export function leaseTtlsOf(file: string, signal: AbortSignal): Promise<Map<bigint, number>> {
  return runOn(file, 'leaseTtls', signal)
}

/** One key of each lease in a snapshot, in Latin-1. */
export function leasedKeysOf(file: string, signal: AbortSignal): Promise<Map<bigint, string>> {
  return runOn(file, 'leasedKeys', signal)
}

export function locksInFile(file: string, signal: AbortSignal): Promise<Lock[]> {
  return runOn(file, 'locks', signal)
}

function runOn<N extends JobName>(file: string, job: N, signal: AbortSignal) {
  return withSnapshotFile(file, ({ descriptor }) =>
    runJob(job, { descriptor, sizeBytes: fstatSync(descriptor).size }, { signal }),
  )
}
