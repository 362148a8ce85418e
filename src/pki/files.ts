import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'

import { writeFiles } from '#base/durable-files.ts'
import { refusedError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import type { KeyPair } from './ca.ts'
import { bundleOf, readCertificate, readCertificates, type Certificate } from './certificate.ts'
import { type Files } from './publish.ts'
import type { Authority, IssuedLeaf } from './state.ts'

/**
 * The layout of `pki/`: every change publishes one directory, named by its revision, with `cluster.json` and all new
 * files.
 *
 *     pki/prod/1/cluster.json  ca.crt  ca.key  crl.der
 *     pki/prod/2/cluster.json  server/node1.crt  server/node1.key  …
 *
 * The private keys of members stay here too. So a rerun can check the key on a host and install it again without a new
 * certificate. Each key is copied only to the hosts that need it. The CA key never leaves this directory.
 */
export const stateFile = 'cluster.json'
export const crlFile = 'crl.der'

export function clusterFolder(root: string, cluster: string): string {
  return join(resolve(root), fileName(cluster))
}

/** Locates a CA's files. A CA that signs only some kinds has a directory within its revision, such as `peer-ca`. */
export type CaPlace = Pick<Authority, 'revision' | 'kinds'>

export function caFiles({ certificate, key, kinds, chain }: StorableCa): Files {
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

export function leafFiles({ kind, name }: Pick<IssuedLeaf, 'kind' | 'name'>, leaf: KeyPair): Files {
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

export function loadCa(folder: string, { revision, kinds }: CaPlace): Certificate {
  return readCertificate(load(join(folder, String(revision), caFile(kinds, 'ca.crt'))))
}

export function loadChain(folder: string, { revision, kinds }: CaPlace): Certificate[] {
  return readCertificates(load(join(folder, String(revision), caFile(kinds, 'chain.crt'))))
}

/** Read only to sign something, so a rerun without changes needs no CA key. */
export function loadCaKey(folder: string, { revision, kinds }: CaPlace): Secret {
  return new Secret(load(join(folder, String(revision), caFile(kinds, 'ca.key'))))
}

/** Replaces the key with its encrypted form. The rename ensures that one complete key always exists. */
export async function replaceCaKey(folder: string, { revision, kinds }: CaPlace, key: Secret): Promise<void> {
  writeFiles([{ path: join(folder, String(revision), caFile(kinds, 'ca.key')), content: key, mode: 0o600 }])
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
