import { readdirSync } from 'node:fs'
import { join } from 'node:path'

import { atLeast, isUnknownRelease, minorSeries, sameSeries } from '#etcd/releases/versions.ts'
import { snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import type { Session } from '#session/session.ts'
import type { UpgradePath } from './upgrade-path.ts'

/**
 * If only a restore can return to the release `to`, finds the newest valid snapshot that its minor version has saved.
 */
export async function savedSnapshot(
  { cluster, state }: Session,
  { from, to }: UpgradePath,
): Promise<string | undefined> {
  if ((atLeast(to, '3.5') && !isUnknownRelease(from)) || atLeast(to, minorSeries(from))) return undefined
  const folder = state.snapshotFolder()
  const names = readdirSync(folder).filter(
    (name) => /^(.+)-\d{4}-\d\d-\d\dT[\d-]+Z\.db$/.exec(name)?.[1] === cluster.name,
  )
  const files = names.toSorted().map((name) => join(folder, name))
  for (const file of files.toReversed()) if (await isSnapshotOfRelease(to, file)) return file
  return undefined
}

async function isSnapshotOfRelease(release: string, file: string): Promise<boolean> {
  try {
    const { clusterVersion } = await snapshotStatus(file)
    return clusterVersion !== null && sameSeries(clusterVersion, release)
  } catch {
    return false
  }
}
