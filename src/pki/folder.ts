import { readdir } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'

import { makeDirectory, makePrivateFolder } from '#base/durable-files.ts'
import { refuseUnsafe } from './access.ts'
import { leavesOf, type Contents } from './contents.ts'
import { clusterFolder, load, loadCa, loadChain, loadCrl, stateFile } from './files.ts'
import { hasCode, type PkiFiles } from './publish.ts'
import { parsePkiState, type State } from './state.ts'

/**
 * Reads the current state file of a cluster in the key directory `dir`. Each change writes a new numbered directory, a
 * revision, so the highest number is the current one. Returns undefined if the cluster has no directory. Refuses one
 * that other users can access.
 */
export async function newestState(dir: string, cluster: string): Promise<State | undefined> {
  const folder = clusterFolder(dir, cluster)
  refuseUnsafe(resolve(dir), folder)
  const revisions = (await list(folder)).filter((entry) => /^\d+$/.test(entry)).map(Number)
  if (revisions.length === 0) return undefined
  const path = join(folder, String(Math.max(...revisions)), stateFile)
  return parsePkiState(load(path), path, cluster)
}

/**
 * Loads the CAs, the current certificates and the CRL that the state lists. The CA of an external signer also has a
 * chain of CAs above it.
 */
export function contentsOf(folder: string, state: State): Contents {
  const authorities = state.authorities.map((ca) => ({
    ...ca,
    certificate: loadCa(folder, ca),
    ...(ca.isSigner && { chain: loadChain(folder, ca) }),
  }))
  return { state, authorities, leaves: leavesOf(folder, state), crl: loadCrl(folder, state.crl) }
}

/** Puts `folder` before the path of each file. */
export function within(folder: string, files: PkiFiles): PkiFiles {
  return Object.fromEntries(Object.entries(files).map(([path, content]) => [join(folder, path), content]))
}

/** Creates the private directory, usually `pki/`, that contains a cluster's `folder`. */
export function makeRootOf(folder: string): void {
  const root = dirname(folder)
  refuseUnsafe(root, folder)
  makeDirectory(root, 0o700)
  // On some file systems, even a new directory is open to all.
  refuseUnsafe(root, folder)
  makePrivateFolder(root)
}

async function list(folder: string): Promise<string[]> {
  return (await readdir(folder).catch(absent)) ?? []
}

function absent(error: unknown): undefined {
  if (!hasCode(error, 'ENOENT')) throw error
}
