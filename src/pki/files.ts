import { readFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'

import { writeFiles, type FileToWrite } from '#base/durable-files.ts'
import { refusedError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import type { KeyPair } from './ca.ts'
import { bundleOf, readCertificate, readCertificates, type Certificate } from './certificate.ts'
import { type PkiFiles } from './publish.ts'
import type { Authority, IssuedLeaf } from './state.ts'

// `pki/` has a directory for each cluster, called its store. Every change adds a numbered directory there, a revision,
// with the new `cluster.json` and only the files that are new. `cluster.json` says which revision has each file.
//
//     pki/prod/1/cluster.json  ca.crt  ca.key  crl.der
//     pki/prod/2/cluster.json  server/node1.crt  server/node1.key  …
//
// The private keys of members stay here too. So a rerun can check the key on a host and install it again without a new
// certificate. Each key is copied only to the hosts that need it. The CA key never leaves this directory.

export const stateFile = 'cluster.json'
export const crlFile = 'crl.der'

export function clusterFolder(root: string, cluster: string): string {
  return join(resolve(root), fileName(cluster))
}

/** Writes files below the directory of a cluster directly, without a new revision. */
export function writeInPki(folder: string, files: readonly Pick<FileToWrite, 'path' | 'content'>[]): void {
  writeFiles(files, dirname(folder))
}

/**
 * Locates a CA's files. A CA that signs only some `kinds` of certificates has a directory of its own within its
 * revision, such as `peer-ca`.
 */
export type CaLocation = Pick<Authority, 'revision' | 'kinds'>

/** The files of a CA, by their paths within a revision. */
export function caFiles({ certificate, key, kinds, chain }: StorableCa): PkiFiles {
  return {
    [caFile(kinds, 'ca.crt')]: certificate.pem,
    ...(chain !== undefined && { [caFile(kinds, 'chain.crt')]: bundleOf(chain) }),
    ...(key !== undefined && { [caFile(kinds, 'ca.key')]: key }),
  }
}

export type StorableCa = Pick<Authority, 'kinds'> & {
  certificate: Certificate
  key: Secret | undefined
  chain?: Certificate[]
}

export function leafFiles({ kind, name }: Pick<IssuedLeaf, 'kind' | 'name'>, leaf: KeyPair): PkiFiles {
  const path = `${kind}/${fileName(name)}`
  return { [`${path}.crt`]: leaf.certificate.pem, [`${path}.key`]: leaf.key }
}

/** The path of a certificate; its key is beside it. */
export function leafPath(
  folder: string,
  { kind, name, revision }: Pick<IssuedLeaf, 'kind' | 'name' | 'revision'>,
): string {
  return join(folder, String(revision), kind, `${fileName(name)}.crt`)
}

export function loadCa(folder: string, { revision, kinds }: CaLocation): Certificate {
  return readCertificate(load(join(folder, String(revision), caFile(kinds, 'ca.crt'))))
}

export function loadChain(folder: string, { revision, kinds }: CaLocation): Certificate[] {
  return readCertificates(load(join(folder, String(revision), caFile(kinds, 'chain.crt'))))
}

/** Reads a CA's key. Only signing needs it, so a run without changes works without the key. */
export function loadCaKey(folder: string, { revision, kinds }: CaLocation): Secret {
  return new Secret(load(join(folder, String(revision), caFile(kinds, 'ca.key'))))
}

/** Replaces a CA's key in place, to encrypt it. The write is atomic, so a complete key always exists. */
export async function replaceCaKey(folder: string, { revision, kinds }: CaLocation, key: Secret): Promise<void> {
  writeInPki(folder, [{ path: join(folder, String(revision), caFile(kinds, 'ca.key')), content: key }])
}

export function loadLeaf(folder: string, { kind, name, revision }: IssuedLeaf): KeyPair {
  const path = join(folder, String(revision), kind, fileName(name))
  return { certificate: readCertificate(load(`${path}.crt`)), key: new Secret(load(`${path}.key`)) }
}

export function loadCrl(folder: string, revision: number): Uint8Array {
  return new Uint8Array(loadBytes(join(folder, String(revision), crlFile)))
}

/** Reads a file that every complete store has. */
export function load(path: string): string {
  return loadBytes(path).toString()
}

/** Synchronous, because a store has dozens of small files, and a promise for each costs more than its content. */
function loadBytes(path: string): Buffer {
  try {
    return readFileSync(path)
  } catch (error) {
    return incomplete(error)
  }
}

function caFile(kinds: Authority['kinds'], name: string): string {
  return kinds === undefined ? name : `${kinds.join('-')}-ca/${name}`
}

/** Encodes a name so that it is one path component on every system, and no hidden file. */
export function fileName(name: string): string {
  return encodeURIComponent(name).replace(/^\./, '%2E')
}

function incomplete(cause: unknown): never {
  throw refusedError({
    message: 'the directory of keys is incomplete',
    answered: cause instanceof Error ? cause.message : String(cause),
    next: 'restore the whole directory from a backup',
    cause,
  })
}
