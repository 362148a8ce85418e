import { dirname, join } from 'node:path'

import { makePrivateFolder } from '#base/durable-files.ts'
import type { LocalRecord } from '#engine/operation.ts'
import type { Cluster, RevealSecret } from '#inventory/model.ts'
import { createAdoptedPki, createPki, createPkiFrom, openPki, type AdoptedPki, type ImportedCa } from '#pki/open.ts'
import { passphraseFrom } from '#pki/passphrase.ts'
import type { CrlTimes, PkiStore } from '#pki/store.ts'
import type { Rebuild } from '#pki/takeback/rebuild.ts'
import { recordFile } from './record-file.ts'

/**
 * All that the controller, the machine that runs etcd-deploy, stores about one cluster. Nothing is cached: each call
 * reads the disk again, because another run may have written before this one took the locks, and another part of this
 * run may have written since.
 */
export interface StoredState {
  /** Reads `pki/`, or returns undefined if the cluster has none yet. This store cannot decrypt the key of the CA. */
  openPki(): Promise<PkiStore | undefined>
  /** Like `openPki`, but the store reads the passphrase when it first needs the key of the CA. */
  openPkiToSign(): Promise<PkiStore | undefined>
  /** Creates `pki/` with a new CA. */
  createPki(tls: Cluster['tls'], notBefore: Date): Promise<PkiStore>
  /** Creates `pki/` with the CA of another tool. */
  importPki(ca: ImportedCa, times: CrlTimes): Promise<PkiStore>
  /** Creates `pki/` with the CA and the certificates of a running cluster. */
  adoptPki(tls: Cluster['tls'], adoptedPki: AdoptedPki): Promise<PkiStore>
  /** Creates or updates `pki/` from what the hosts have. */
  rebuildPki(request: Rebuild): Promise<void>
  /** Checks the passphrase before an operation record is written, as the record would block all other commands. */
  provePassphrase(store: PkiStore | undefined): Promise<void>
  /** The operation record, beside the inventory, so that every controller with the inventory finds it. */
  record: LocalRecord
  recordPath: string
  /** Returns this state with another `pki/` directory, such as one that is still being built. */
  withPkiIn(dir: string): StoredState
  /** Creates and returns the directory for automatic snapshots, beside the inventory. */
  snapshotFolder(): string
}

/** Touches no file yet. Without `reveal`, no store can decrypt the key of the CA. */
export function openState(
  { name, file, pki }: Pick<Cluster, 'name' | 'file' | 'pki'>,
  reveal?: RevealSecret,
): StoredState {
  const passphrase = reveal && passphraseFrom(pki.passphrase, reveal)
  const folder = join(dirname(file), '.etcd-deploy')
  const recordPath = join(folder, `${name}.operation.json`)
  return {
    openPki: () => openPki(pki.dir, name, undefined, pki.signer),
    openPkiToSign: () => openPki(pki.dir, name, passphrase, pki.signer),
    createPki: (tls, notBefore) => createPki(pki.dir, name, tls, notBefore, passphrase, pki.signer),
    importPki: (ca, times) => createPkiFrom(pki.dir, name, ca, times, passphrase),
    adoptPki: (tls, adoptedPki) => createAdoptedPki(pki.dir, name, tls, adoptedPki, passphrase, pki.signer),
    rebuildPki: async (request) =>
      (await import('#pki/takeback/rebuild.ts')).rebuildPki(pki.dir, name, request, passphrase, pki.signer),
    async provePassphrase(store) {
      // Without `pki/` there is no key to try it on, so only get the passphrase for the CA that will be created.
      if (store === undefined) await passphrase?.('make')
      else await store.proveKey()
    },
    record: recordFile(recordPath),
    recordPath,
    withPkiIn: (dir) => openState({ name, file, pki: { ...pki, dir } }, reveal),
    snapshotFolder: () => makeSnapshotFolder(folder),
  }
}

function makeSnapshotFolder(parent: string): string {
  const folder = join(parent, 'snapshots')
  for (const each of [parent, folder]) makePrivateFolder(each)
  return folder
}
