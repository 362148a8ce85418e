import { readFileSync } from 'node:fs'
import { dirname, relative, sep } from 'node:path'

import { decodeLoosely } from '#base/text-file.ts'
import type { Inventory, SignerOptions } from '#inventory/define.ts'
import { importsOf } from '#inventory/loading/module.ts'
import type { Cluster } from '#inventory/model.ts'
import { bundleOf } from '#pki/certificate.ts'
import { readIssuingCa } from '#pki/signer/issuing-ca.ts'
import { digestOf } from './files.ts'

/**
 * An inventory as the user has written it, in the form that the shared state stores. The shared state is an encrypted
 * copy of the inventory and `pki/` on the hosts, with which other administrators can work on the cluster.
 */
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

/** The inventory that was last applied to the cluster, with who did so and when. */
export interface AppliedInventory extends WrittenInventory {
  by: string
  at: string
  /**
   * The digests of the inventories that were applied before. If the local inventory has one of them, it is outdated.
   */
  earlier?: readonly string[]
}

export function writtenInventory({ file, state, pki }: Pick<Cluster, 'file' | 'state' | 'pki'>): WrittenInventory {
  const signerCa = pki.signer && caIn(pki.signer.ca)
  const paths = [file, ...importsOf(file)]
  // Find the deepest directory that contains the inventory and all its imports.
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

/**
 * Returns a copy of what the inventory file exports. The loader keeps that only if the inventory has a shared `state`.
 */
export function valuesOf({ state }: { state?: Cluster['state'] | undefined }): WrittenInventory['value'] {
  return JSON.parse(JSON.stringify(state?.declared ?? {})) as WrittenInventory['value']
}

/**
 * Returns the text of one source file, by default the inventory itself. Never throws, as an earlier release may have
 * stored a file in an encoding that is refused today.
 */
export function sourceIn({ sources, main }: WrittenInventory, name = main): string {
  return decodeLoosely(Buffer.from(sources[name] ?? '', 'base64'))
}

/** Returns `tls.signer`, the settings of an external CA that issues the cluster's certificates. */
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
 * The values that describe the cluster, as text. It leaves out what differs between administrators: logins, the sources
 * of binaries and secrets, and the path of `pki/`. Digests of this text are stored, so its format must not change.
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

/** A digest of the values that describe the cluster. Comments, formatting and logins do not change it. */
export function meaningDigest(inventory: WrittenInventory): string {
  return digestOf(Buffer.from(meaningText(inventory)))
}

/**
 * A digest of the inventory's exact text. Unlike `meaningDigest`, it changes with any edit, even of a comment or a login.
 */
export function sourceDigest({ main, sources, value }: WrittenInventory): string {
  return digestOf(Buffer.from(JSON.stringify([main, Object.entries(sources).toSorted(byKey), value])))
}

/**
 * A replacer for `JSON.stringify`. It sorts keys, and hides where a secret comes from, as that differs between
 * machines.
 */
function comparable(key: string, value: unknown): unknown {
  if (key === 'password' && value === 'prompt') return 'a secret'
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
  const entries = Object.entries(value)
  const isSecretSource =
    entries.length === 1 && entries.every(([from, at]) => /^(env|file)$/.test(from) && typeof at === 'string')
  return isSecretSource ? 'a secret' : Object.fromEntries(entries.toSorted(byKey))
}

function byKey([one]: [string, unknown], [other]: [string, unknown]): number {
  return one < other ? -1 : 1
}
