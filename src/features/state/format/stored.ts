import { buffer } from 'node:stream/consumers'
import { gunzipSync, gzipSync } from 'node:zlib'

import { extract, pack } from 'tar-stream'

import { refusedError } from '../../../base/errors.ts'
import type { Secret } from '../../../base/secret.ts'
import { digestOf, recordName, type Files } from '../files.ts'
import type { Lineage } from '../history.ts'
import type { AppliedInventory } from '../inventory.ts'
import { seal, unseal, type StateKey } from './keyring.ts'

/** What a state says about itself: `state.json` in its archive. */
export interface Manifest extends Lineage {
  cluster: string
  /** The ID of the state from which it was made. */
  parent: string | null
  inventory: AppliedInventory
}

/** An authenticated state. */
export interface Opened extends Manifest {
  files: Files
  sealed: Buffer
  key: StateKey
}

/** Encrypts a gzipped tar archive, so that `age --decrypt FILE | tar xz` unpacks it. */
export async function sealState(manifest: Omit<Manifest, 'id'>, files: Files, key: StateKey): Promise<Opened> {
  const { sources, ...inventory } = manifest.inventory
  const archive = pack()
  const add = (name: string, bytes: Buffer): void => void archive.entry({ name, mode: 0o600 }, bytes)
  add(manifestName, Buffer.from(`${JSON.stringify({ format, ...manifest, inventory }, undefined, 2)}\n`))
  for (const [path, text] of Object.entries(sources)) add(`inventory/${path}`, Buffer.from(text, 'base64'))
  for (const [path, bytes] of files) add(path.replace(/^pki\//, `pki/${manifest.cluster}/`), bytes)
  archive.finalize()
  const sealed = await seal(gzipSync(await buffer(archive)), key)
  return { ...manifest, id: digestOf(sealed), files, sealed, key }
}

export async function openSealed(
  sealed: Buffer,
  passphrases: () => Promise<readonly Secret[]>,
): Promise<Opened | 'locked' | 'damaged'> {
  const unsealed = await unseal(sealed, passphrases)
  if (typeof unsealed === 'string') return unsealed
  const entries = await entriesOf(unsealed.plain).catch(() => undefined)
  const text = entries?.get(manifestName)?.toString()
  if (entries === undefined || text === undefined || ![...entries.keys()].every(staysInside)) return 'damaged'
  const { format: its, ...manifest } = JSON.parse(text) as Omit<Manifest, 'id'> & { format: number }
  if (its !== format)
    throw refusedError({ message: 'the shared state was stored by a newer etcd-deploy', next: 'update etcd-deploy' })
  const below = (prefix: string): [string, Buffer][] =>
    [...entries].flatMap(([path, bytes]) => (path.startsWith(prefix) ? [[path.slice(prefix.length), bytes]] : []))
  const files = new Map(below(`pki/${manifest.cluster}/`).map(([path, bytes]) => [`pki/${path}`, bytes]))
  const record = entries.get(recordName)
  if (record !== undefined) files.set(recordName, record)
  const sources = Object.fromEntries(below('inventory/').map(([path, bytes]) => [path, bytes.toString('base64')]))
  const inventory = { ...manifest.inventory, sources }
  return { ...manifest, inventory, id: digestOf(sealed), files, sealed, key: unsealed.key }
}

const format = 1
const manifestName = 'state.json'

async function entriesOf(plain: Buffer): Promise<Map<string, Buffer>> {
  const archive = extract()
  archive.end(gunzipSync(plain))
  const entries = new Map<string, Buffer>()
  for await (const entry of archive) entries.set(entry.header.name, await buffer(entry as AsyncIterable<Uint8Array>))
  return entries
}

function staysInside(path: string): boolean {
  return path.split('/').every((part) => part !== '' && part !== '..')
}
