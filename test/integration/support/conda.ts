import { join } from 'node:path'

import { isInstalled } from '../../installed.ts'
import { cachedFolder } from '../../lab/cached-folder.ts'
import { cache } from '../../lab/folders.ts'
import { mustRun } from '../../lab/process.ts'

export const hasConda = isInstalled('micromamba')

/** Returns the path of a program from conda-forge. A build with Go would take many minutes. */
export async function fromConda(condaPackage: string, release: string, name: string): Promise<string> {
  const directory = await cachedFolder(join(cache, condaPackage, release), async (scratch) => {
    const prefix = join(scratch, 'prefix')
    const create = ['create', '-y', '--no-deps', '-p', prefix, '-c', 'conda-forge', `${condaPackage}=${release}`]
    await mustRun('micromamba', create, { timeoutMs: 600_000 })
    return prefix
  })
  return join(directory, 'bin', name)
}
