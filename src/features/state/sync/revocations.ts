import { rmSync } from 'node:fs'
import { join } from 'node:path'

import { makeDirectory } from '../../../base/durable-files.ts'
import type { Cluster } from '../../../inventory/model.ts'
import { crlTimes } from '../../../pki/crl-times.ts'
import { clusterFolder } from '../../../pki/files.ts'
import type { StoredState } from '../../../state/state.ts'
import { recordName, type Files } from '../files.ts'
import { pkiReader, writePki } from '../local/pki-files.ts'
import type { Merged } from './merge.ts'

/** Signs a revocation list with the revocations of all branches. This happens in `folder`, so that `pki/` changes only in one step. */
export async function withRevocations(
  { cluster, state }: { cluster: Cluster; state: StoredState },
  { files, revocations }: Merged,
  folder: string,
): Promise<Files> {
  if (revocations.length === 0) return files
  const root = join(folder, 'merging')
  const pki = clusterFolder(root, cluster.name)
  try {
    makeDirectory(root, 0o700)
    await writePki(pki, files)
    await (await state.withPkiIn(root).openPkiToSign())?.revoke(revocations, crlTimes(cluster, new Date()))
    return new Map([...pkiReader(pki)(), ...[...files].filter(([path]) => path === recordName)])
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
}
