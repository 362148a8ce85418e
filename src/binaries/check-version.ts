import { readFile } from 'node:fs/promises'

import { DeployError, exitCode } from '#base/errors.ts'
import { goVersion } from './go-version.ts'

/**
 * Refuses a binary of another etcd version than the desired one. If such a binary were pushed, the next restarts would
 * change the version of a running cluster, one member at a time, without the checks of `upgrade`.
 */
export async function refuseOtherVersion(path: string, name: string, version: string): Promise<void> {
  const bytes = await readFile(path)
  const actualVersion = bytes.includes(version) ? (goVersion(bytes, version) ?? version) : undefined
  if (actualVersion === version) return
  throw new DeployError({
    code: 'wrong-version',
    message: `${name} is not etcd ${version}, the wanted version`,
    tried: `look for its version in ${path}`,
    answered:
      actualVersion === undefined ? `the file does not contain ${version}` : `the file is of etcd ${actualVersion}`,
    next: `set \`binaries\` in the inventory to a source of ${version}, or correct the version`,
    exitCode: exitCode.usage,
  })
}
