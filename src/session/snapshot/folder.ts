import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Cluster } from '../../inventory/model.ts'
import { makeDirectory } from '../../base/make-directory.ts'

/** Creates the directory beside the inventory for snapshots that no user has named. */
export function snapshotFolder({ file }: Cluster): string {
  const folder = join(dirname(file), '.etcd-deploy', 'snapshots')
  makeDirectory(folder, 0o700)
  // Snapshots contain all data, secrets too, so keep them out of Git.
  writeFileSync(join(folder, '.gitignore'), '*\n', { mode: 0o600 })
  return folder
}
