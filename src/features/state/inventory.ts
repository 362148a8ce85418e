import { readFileSync } from 'node:fs'
import { dirname, relative, sep } from 'node:path'

import { decodeText } from '#base/text-file.ts'
import type { Inventory, SignerOptions } from '#inventory/define.ts'
import { importsOf } from '#inventory/loading/module.ts'
import type { Cluster } from '#inventory/model.ts'
import { bundleOf } from '#pki/certificate.ts'
import { readIssuingCa } from '#pki/signer/issuing-ca.ts'
import { digestOf } from './files.ts'

/** An inventory as the user has written it. */
export interface WrittenInventory {
  /** The path of the inventory among `sources`. */
  main: string
  /** The inventory and the files that it imports, in base64, by their paths from the directory that has them all. */
  sources: Readonly<Record<string, string>>
  /** The export of the inventory. It can differ although the files do not, as they may read the environment. */
  value: Record<string, unknown>
  /** The certificates in the file `tls.signer.ca`, as PEM. Absent if it could not be read. */
  signerCa?: string
}

export interface AppliedInventory extends WrittenInventory {
  by: string
  at: string
  /**
   * The digests of the inventories that were applied before, by which a new directory finds out that its file is old.
   */
  earlier?: readonly string[]
}

export function writtenInventory({ file, state, pki }: Pick<Cluster, 'file' | 'state' | 'pki'>): WrittenInventory {
  const signerCa = pki.signer && caIn(pki.signer.ca)
  const paths = [file, ...importsOf(file)]
  let root = dirname(file)
  while (paths.some((path) => relative(root, path).startsWith(`..${sep}`))) root = dirname(root)
  const nameOf = (path: string): string => relative(root, path).replaceAll(sep, '/')
  return {
    main: nameOf(file),
    sources: Object.fromEntries(paths.map((path) => [nameOf(path), readFileSync(path, 'base64')])),
    value: valuesOf({ state }),
    ...(signerCa !== undefined && { signerCa }),
  }
}

export function valuesOf({ state }: { state?: Cluster['state'] | undefined }): WrittenInventory['value'] {
  return JSON.parse(JSON.stringify(state?.declared ?? {})) as WrittenInventory['value']
}

export function sourceIn({ sources, main }: WrittenInventory, name = main): string {
  return decodeText(Buffer.from(sources[name] ?? '', 'base64'), name)
}

export function signerIn(value: WrittenInventory['value']): SignerOptions | undefined {
  return (value as Partial<Inventory>).tls?.signer
}

/** Returns only the certificates of the file, as PEM, because it may also contain a private key. */
export function caIn(path: string): string | undefined {
  try {
    const { certificate, chain } = readIssuingCa(path)
    return bundleOf([certificate, ...chain])
  } catch {
    return undefined
  }
}

/**
 * The values without logins and sources of secrets. Controllers have stored the digest of this text, so it must not
 * change.
 */
export function meaningText({ value }: Pick<WrittenInventory, 'value'>): string {
  const { ssh: _, binaries: __, state: ___, ...rest } = value
  const { pki: ____, ...tls } = (rest['tls'] ?? {}) as Record<string, unknown>
  const nodes = Object.entries((rest['nodes'] ?? {}) as Record<string, object>)
  const withoutLogins = Object.fromEntries(nodes.map(([name, node]) => [name, { ...node, ssh: undefined }]))
  return sortedText({ ...rest, tls, nodes: withoutLogins })
}

export function sortedText(values: object): string {
  return `${JSON.stringify(values, comparable, 2)}\n`
}

export function meaningOf(inventory: WrittenInventory): string {
  return digestOf(Buffer.from(meaningText(inventory)))
}

/** Differs after any edit, also of a comment or of the login. */
export function spellingOf({ main, sources, value }: WrittenInventory): string {
  return digestOf(Buffer.from(JSON.stringify([main, Object.entries(sources).toSorted(byKey), value])))
}

function comparable(key: string, value: unknown): unknown {
  if (key === 'password' && value === 'prompt') return 'a secret'
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
  const entries = Object.entries(value)
  const isSource =
    entries.length === 1 && entries.every(([from, at]) => /^(env|file)$/.test(from) && typeof at === 'string')
  return isSource ? 'a secret' : Object.fromEntries(entries.toSorted(byKey))
}

function byKey([one]: [string, unknown], [other]: [string, unknown]): number {
  return one < other ? -1 : 1
}
