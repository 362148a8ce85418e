import { readFile } from 'node:fs/promises'

import { DeployError, exitCode } from '#base/errors.ts'
import { goVersion } from './go-version.ts'

/**
 * Refuses a program of another etcd version. Pushed under the name of the desired one, it would change the version of a
 * running cluster at the next restart, one member at a time, and without the checks of `upgrade`.
 */
export async function checkVersion(path: string, name: string, version: string): Promise<void> {
  const bytes = await readFile(path)
  const found = bytes.includes(version) ? (goVersion(bytes, version) ?? version) : undefined
  if (found === version) return
  throw new DeployError({
    code: 'wrong-version',
    message: `${name} is not etcd ${version}, the wanted version`,
    tried: `look for its version in ${path}`,
    answered: found === undefined ? `the file does not contain ${version}` : `the file is of etcd ${found}`,
    next: `set \`binaries\` in the inventory to a source of ${version}, or correct the version`,
    exitCode: exitCode.usage,
  })
}
