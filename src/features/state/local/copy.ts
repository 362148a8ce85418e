import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'

import { hideFromGit, makeDirectory, removePath, writeFiles } from '#base/durable-files.ts'
import type { Cluster } from '#inventory/model.ts'
import { refuseUnsafe } from '#pki/access.ts'
import { clusterFolder } from '#pki/files.ts'
import { refuseUnwritable } from '#pki/writable.ts'
import { digestsOf, recordName, type Digests, type Files } from '../files.ts'
import type { Manifest, Opened } from '../format/stored.ts'
import type { Entry } from '../history.ts'
import { pkiReader, swapPki, writePki } from './pki-files.ts'
import { isTaken, takeTurn } from './turn.ts'

/** What the controller knows of the shared state without the passphrase. */
export interface Position {
  /** The state that it has fetched or stored last. */
  base?: (Manifest & { digests: Digests }) | undefined
  /**
   * States whose upload began after `base`. An unreachable host may have one, so the next state must replace them too.
   */
  attempts?: readonly Entry[] | undefined
  /**
   * This is set while the changes since `base` can be dropped, because they have reached no host and no client, or are
   * only a half-finished fetch.
   */
  busy?: 'run' | 'fetch' | undefined
  /**
   * The last applied inventory that matched the local one. `meaning`, `values` and `spelling` are the results of
   * `meaningOf`, `sharedValues` and `spellingOf` at that time.
   */
  agreed?: { meaning: string; spelling: string; values?: Record<string, unknown>; at?: string } | undefined
}

/** The controller's copy of the state. Its `Position` is stored in `pki/` too, so that it is copied with the files. */
export class LocalCopy {
  /** Has the position, the encrypted base, and replaced directories. */
  readonly folder: string
  readonly #pki: string
  readonly #record: string
  readonly #readPki: () => Map<string, Buffer>

  constructor({ name, pki }: Pick<Cluster, 'name' | 'pki'>, recordPath: string) {
    this.#pki = clusterFolder(pki.dir, name)
    this.folder = join(dirname(this.#pki), '.shared', basename(this.#pki))
    this.#record = recordPath
    this.#readPki = pkiReader(this.#pki)
  }

  files(): Files {
    const files = this.#readPki()
    return existsSync(this.#record) ? files.set(recordName, readFileSync(this.#record)) : files
  }

  /**
   * Returns an empty position if its file is missing or damaged. The local files are then compared with the hosts'
   * state.
   */
  position(): Position {
    try {
      const position = JSON.parse(readFileSync(join(this.folder, 'position.json'), 'utf8')) as Position
      return position.base === undefined || existsSync(this.#sealedPath(position.base)) ? position : {}
    } catch {
      return {}
    }
  }

  async update(changes: Position): Promise<void> {
    const before = this.position()
    const content = JSON.stringify({ ...before, ...changes })
    if (content === JSON.stringify(before)) return
    this.#make()
    writeFiles([{ path: join(this.folder, 'position.json'), content, mode: 0o600 }])
  }

  sealed(base: Entry): Buffer {
    return readFileSync(this.#sealedPath(base))
  }

  async setBase({ files, sealed, key: _, ...manifest }: Opened, more: Position = {}): Promise<void> {
    const path = this.#sealedPath(manifest)
    writeFiles([{ path, content: sealed, mode: 0o600 }])
    await this.update({ base: { ...manifest, digests: digestsOf(files) }, attempts: undefined, ...more })
    for (const name of readdirSync(this.folder))
      if (name.endsWith('.age') && name !== basename(path)) removePath(join(this.folder, name))
  }

  /** Replaces the files. Returns the place of the old `pki/` directory, if `keepsOld` is set and there was one. */
  async install(files: Files, { keepsOld }: { keepsOld: boolean }): Promise<string | undefined> {
    const next = join(this.folder, 'next')
    const aside = join(this.folder, keepsOld ? `replaced-${new Date().toISOString().replaceAll(':', '-')}` : 'old')
    removePath(aside)
    await writePki(next, files)
    swapPki(this.#pki, next, aside)
    const content = files.get(recordName)
    if (content === undefined) removePath(this.#record)
    else writeFiles([{ path: this.#record, content, mode: 0o600 }])
    if (!keepsOld) removePath(aside)
    return existsSync(aside) ? aside : undefined
  }

  takeTurn(signal: AbortSignal): Promise<() => void> {
    this.#make()
    return takeTurn(join(this.folder, 'turn'), signal)
  }

  /** Whether another process of this controller changes the cluster now. It keeps the files up to date. */
  isInUse(): boolean {
    return this.position().busy === 'run' && isTaken(join(this.folder, 'turn'))
  }

  /** Forgets the shared state, but keeps `pki/`. */
  async forget(): Promise<void> {
    const { base } = this.position()
    await this.update({ base: undefined, attempts: undefined, busy: undefined, agreed: undefined })
    if (base !== undefined) removePath(this.#sealedPath(base))
  }

  #sealedPath({ id }: Entry): string {
    return join(this.folder, `${id}.age`)
  }

  #make(): void {
    const root = dirname(this.#pki)
    refuseUnsafe(root, this.#pki)
    refuseUnwritable(this.folder, 'the shared state')
    makeDirectory(this.folder, 0o700)
    hideFromGit(root)
  }
}
