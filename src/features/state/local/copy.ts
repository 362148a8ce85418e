import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'

import { makeDirectory, makePrivateFolder, removePath, writeFiles } from '#base/durable-files.ts'
import type { Cluster } from '#inventory/model.ts'
import { refuseUnsafe } from '#pki/access.ts'
import { clusterFolder } from '#pki/files.ts'
import { refuseUnwritablePki } from '#pki/writable.ts'
import { digestsOf, recordName, type Digests, type StateFiles } from '../files.ts'
import type { Manifest, OpenedState } from '../format/stored.ts'
import type { StateEntry } from '../history.ts'
import { pkiReader, swapPki, writePki } from './pki-files.ts'
import { isLocalLockHeld, takeLocalLock } from './turn.ts'

/**
 * The shared state is an encrypted copy of `pki/` and the inventory on the hosts, and each version of it is called a
 * state. A position is what the controller (this machine) knows of it without the passphrase: which state it has, and
 * what it has begun since.
 */
export interface Position {
  /** The state that this controller has fetched or stored last, with the digest of each of its files. */
  base?: (Manifest & { digests: Digests }) | undefined
  /**
   * States whose upload began after `base`. An unreachable host may have one, so the next state must replace them too.
   */
  attempts?: readonly StateEntry[] | undefined
  /**
   * Set while the local changes since `base` may be dropped after a crash. That holds during a run whose changes have
   * reached no host and no client yet, and during a fetch.
   */
  busy?: 'run' | 'fetch' | undefined
  /**
   * The inventory at the last time that the local file matched the one applied to the cluster. `values` are its
   * settings that describe the cluster, `meaning` is a digest of those, and `spelling` a digest of its exact text.
   */
  agreed?: { meaning: string; spelling: string; values?: Record<string, unknown>; at?: string } | undefined
}

/**
 * The controller's copy of the shared state. Its `Position` is stored below the directory `pki/`, so that whoever
 * copies that directory copies the position too.
 */
export class LocalCopy {
  /** The directory with `position.json`, the encrypted base state, and replaced copies of `pki/`. */
  readonly folder: string
  readonly #pkiFolder: string
  readonly #recordPath: string
  readonly #readPki: () => Map<string, Buffer>

  constructor({ name, pki }: Pick<Cluster, 'name' | 'pki'>, recordPath: string) {
    this.#pkiFolder = clusterFolder(pki.dir, name)
    this.folder = join(dirname(this.#pkiFolder), '.shared', basename(this.#pkiFolder))
    this.#recordPath = recordPath
    this.#readPki = pkiReader(this.#pkiFolder)
  }

  /** Reads the files that belong in a state: those of `pki/`, and the record of an unfinished operation. */
  files(): StateFiles {
    const files = this.#readPki()
    return existsSync(this.#recordPath) ? files.set(recordName, readFileSync(this.#recordPath)) : files
  }

  /**
   * Reads the stored position. Returns an empty one if its file or that of the base state is missing, or if it is
   * damaged. The controller then counts as one that has never fetched or stored a state.
   */
  position(): Position {
    try {
      const position = JSON.parse(readFileSync(join(this.folder, 'position.json'), 'utf8')) as Position
      return position.base === undefined || existsSync(this.#sealedPath(position.base)) ? position : {}
    } catch {
      return {}
    }
  }

  /** Stores these fields of the position, and keeps the others. */
  async update(changes: Position): Promise<void> {
    const before = this.position()
    const content = JSON.stringify({ ...before, ...changes })
    if (content === JSON.stringify(before)) return
    this.#prepareFolder()
    writeFiles([{ path: join(this.folder, 'position.json'), content }], this.folder)
  }

  /** Returns the encrypted file of the base state. */
  sealed(base: StateEntry): Buffer {
    return readFileSync(this.#sealedPath(base))
  }

  /** Records this state as the one that was fetched or stored last, and deletes the encrypted files of earlier ones. */
  async setBase({ files, sealed, key: _, ...manifest }: OpenedState, otherChanges: Position = {}): Promise<void> {
    const path = this.#sealedPath(manifest)
    writeFiles([{ path, content: sealed }], this.folder)
    await this.update({ base: { ...manifest, digests: digestsOf(files) }, attempts: undefined, ...otherChanges })
    for (const name of readdirSync(this.folder))
      if (name.endsWith('.age') && name !== basename(path)) removePath(join(this.folder, name))
  }

  /**
   * Replaces the local files with those of a state. With `keepsOld`, returns the directory to which the old `pki/` was
   * moved, if there was one.
   */
  async install(files: StateFiles, { keepsOld }: { keepsOld: boolean }): Promise<string | undefined> {
    const stagingFolder = join(this.folder, 'next')
    const asideFolder = join(
      this.folder,
      keepsOld ? `replaced-${new Date().toISOString().replaceAll(':', '-')}` : 'old',
    )
    removePath(asideFolder)
    await writePki(stagingFolder, files)
    swapPki(this.#pkiFolder, stagingFolder, asideFolder)
    const operationRecord = files.get(recordName)
    if (operationRecord === undefined) removePath(this.#recordPath)
    else writeFiles([{ path: this.#recordPath, content: operationRecord }], dirname(this.#recordPath))
    if (!keepsOld) removePath(asideFolder)
    return existsSync(asideFolder) ? asideFolder : undefined
  }

  /**
   * Takes the lock that keeps other processes on this machine from replacing `pki/`. Returns the function that releases
   * it.
   */
  takeTurn(signal: AbortSignal): Promise<() => void> {
    this.#prepareFolder()
    return takeLocalLock(join(this.folder, 'turn'), signal)
  }

  /** Whether another process on this controller is changing the cluster. That process keeps the files up to date. */
  isInUse(): boolean {
    return this.position().busy === 'run' && isLocalLockHeld(join(this.folder, 'turn'))
  }

  /** Forgets the shared state, but keeps `pki/`. */
  async forget(): Promise<void> {
    const { base } = this.position()
    await this.update({ base: undefined, attempts: undefined, busy: undefined, agreed: undefined })
    if (base !== undefined) removePath(this.#sealedPath(base))
  }

  #sealedPath({ id }: StateEntry): string {
    return join(this.folder, `${id}.age`)
  }

  #prepareFolder(): void {
    const root = dirname(this.#pkiFolder)
    refuseUnsafe(root, this.#pkiFolder)
    refuseUnwritablePki(this.folder, 'the shared state')
    makePrivateFolder(root)
    makeDirectory(this.folder, 0o700)
  }
}
