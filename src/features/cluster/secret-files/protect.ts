import { existsSync, realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'

import { makePrivateFolder } from '#base/durable-files.ts'
import { findRepository } from '#base/git/repository.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterFolder } from '#pki/files.ts'
import type { StatusSection, StatusWarning } from '#session/status-section.ts'
import type { StoredState } from '#state/state.ts'
import { keepOutOfGit, tryToIgnore, type SecretPath } from './git.ts'
import { readSecretPaths } from './list.ts'
import { closeToOthers, isProvidedByPlatform } from './modes.ts'

interface Controller {
  cluster: Cluster
  state: Pick<StoredState, 'recordPath'>
}

/** Lets `status` protect the secret files on the controller as `up` does, because `up` may not run again for months. */
export const secretFilesSection: StatusSection<object, StatusWarning[]> = {
  readMachines: protectSecretFiles,
  evaluate: (_, warnings = []) => ({ json: {}, warnings }),
  needsAttention: () => false,
  lines: () => [],
}

/**
 * Keeps the secret files of the inventory, `pki/` and `.etcd-deploy/` from Git and from other users. Returns notes of
 * what it has repaired, and warnings of what is left to the user. Never throws.
 */
export async function protectSecretFiles(controller: Controller): Promise<StatusWarning[]> {
  try {
    return await protect(controller)
  } catch (error) {
    const message = `the secret files could not be checked: ${(error as Error).message}`
    return [{ host: undefined, message, next: [], severity: 'attention' }]
  }
}

async function protect({ cluster, state }: Controller): Promise<StatusWarning[]> {
  const files = readSecretPaths(cluster)
  const pki = clusterFolder(cluster.pki.dir, cluster.name)
  const records = dirname(state.recordPath)
  const folders = [
    ...hiddenFolder(pki, dirname(pki), /\.(crt|der|csr)$|\/(cluster|applied)\.json$/),
    ...hiddenFolder(records, records, /\/\.gitignore$/),
  ]
  if (files.length + folders.length === 0) return []

  const inventoryFolder = join(realpathSync(dirname(cluster.file)), '/')
  const isBeside = (path: string): boolean => path.startsWith(inventoryFolder)
  // The mode of pki/ is not checked here: opening it fails if other users could have changed it.
  const modeWarnings = [
    ...files.flatMap((path) => closeToOthers(path, isBeside(path))),
    ...(existsSync(records) ? closeToOthers(records, true) : []),
  ]

  // Outside a repository, ignore the secrets beside the inventory anyway, as its directory may become one later.
  const secrets = [...files.map((path) => ({ path })), ...folders]
  const byRepository = Map.groupBy(secrets, ({ path }) => findRepository(dirname(path)))
  for (const { path } of byRepository.get(undefined) ?? [])
    if (files.includes(path) && isBeside(path) && !isProvidedByPlatform(path, true)) tryToIgnore(path)
  const gitWarnings = [...byRepository].map(async ([repository, paths]) =>
    repository === undefined ? [] : keepOutOfGit(repository, paths),
  )
  return [...modeWarnings, ...(await Promise.all(gitWarnings)).flat()]
}

/**
 * Returns `folder` as a secret path if it exists. Also writes the `.gitignore` of `root`, which an earlier release did
 * not write, or which a copy has lost.
 */
function hiddenFolder(folder: string, root: string, harmless: RegExp): SecretPath[] {
  if (!existsSync(folder)) return []
  try {
    makePrivateFolder(root)
  } catch {
    // A read-only copy is still usable. The caller asks Git whether the files are ignored.
  }
  return [{ path: realpathSync(folder), harmless }]
}
