import { rmSync } from 'node:fs'
import { join } from 'node:path'

import { makeDirectory } from '#base/durable-files.ts'
import type { Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterFolder } from '#pki/files.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import type { StoredState } from '#state/state.ts'
import { recordName, type StateFiles } from '../files.ts'
import { pkiReader, writePki } from '../local/pki-files.ts'
import type { CheckFit } from './fit.ts'
import type { Merged } from './merge.ts'

/**
 * Signs a revocation list with the revocations of all branches, and compares the result with the members. It works on a
 * copy below `folder`, so that `pki/` is later replaced in one step.
 */
export async function withRevocations(
  { cluster, state }: { cluster: Cluster; state: StoredState },
  { files, revocations }: Merged,
  folder: string,
  checkFit: CheckFit,
): Promise<{ files: StateFiles; misfits: Problem[] }> {
  const root = join(folder, 'merging')
  const pki = clusterFolder(root, cluster.name)
  try {
    makeDirectory(root, 0o700)
    await writePki(pki, files)
    const store = await state.withPkiIn(root).openPkiToSign()
    if (revocations.length > 0) await store?.revoke(revocations, crlTimes(cluster, new Date()))
    const record = [...files].filter(([path]) => path === recordName)
    return { files: new Map([...pkiReader(pki)(), ...record]), misfits: await checkFit(store) }
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
}
