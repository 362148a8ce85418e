import { DeployError, refusedError } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { digestOf, indexOf, largestState, newestRevision, recordName, revisionIn, type Files } from '../files.ts'
import type { Lineage } from '../history.ts'
import type { AppliedInventory } from '../inventory.ts'
import { archiveOf, filesIn } from './archive.ts'
import { seal, unseal, type StateKey } from './keyring.ts'
import { highestRevision, indexSchema, manifestSchema } from './schema.ts'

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
  const format = manifest.identity === undefined ? 1 : newestFormat
  const entries = new Map<string, Buffer>()
  entries.set(manifestName, Buffer.from(`${JSON.stringify({ format, ...manifest, inventory }, undefined, 2)}\n`))
  for (const [path, text] of Object.entries(sources)) entries.set(`inventory/${path}`, Buffer.from(text, 'base64'))
  for (const [path, bytes] of files) entries.set(path.replace(/^pki\//, `pki/${manifest.cluster}/`), bytes)
  const plain = await archiveOf(entries)
  const sealed = await seal(plain, key)
  // Otherwise a state that all controllers ignore would replace the good one on the hosts.
  if (sealed.length > largestState || (await contentOf(plain).catch(() => undefined)) === undefined)
    throw new DeployError({
      code: 'state-not-stored',
      message: 'the shared state would be too large, or have a file that controllers reject',
      next: 'remove files that are not from etcd-deploy from pki/, and large imports from the inventory',
    })
  return { ...manifest, id: digestOf(sealed), files, sealed, key }
}

export async function openSealed(
  sealed: Buffer,
  passphrases: () => Promise<readonly Secret[]>,
): Promise<Opened | 'locked' | 'damaged'> {
  const unsealed = await unseal(sealed, passphrases)
  if (typeof unsealed === 'string') return unsealed
  const content = await contentOf(unsealed.plain).catch(() => undefined)
  if (content === 'newer')
    throw refusedError({ message: 'the shared state was stored by a newer etcd-deploy', next: 'update etcd-deploy' })
  return content === undefined ? 'damaged' : { ...content, id: digestOf(sealed), sealed, key: unsealed.key }
}

/** Format 2 adds `identity`. etcd-deploy 1.0.0 must refuse it, as it would drop that key from the next state. */
const newestFormat = 2
const manifestName = 'state.json'

/** Throws if anything in the archive is not as `sealState` writes it. */
async function contentOf(plain: Buffer): Promise<Omit<Opened, 'id' | 'sealed' | 'key'> | 'newer'> {
  const entries = await filesIn(plain)
  const raw = JSON.parse(String(entries.get(manifestName))) as { format?: unknown }
  if (typeof raw.format === 'number' && raw.format > newestFormat) return 'newer'
  const { format: _, ...manifest } = manifestSchema.parse(raw)
  const below = (prefix: string): [string, Buffer][] =>
    [...entries].flatMap(([path, bytes]) => (path.startsWith(prefix) ? [[path.slice(prefix.length), bytes]] : []))
  const files = new Map(below(`pki/${manifest.cluster}/`).map(([path, bytes]) => [`pki/${path}`, bytes]))
  const record = entries.get(recordName)
  if (record !== undefined) files.set(recordName, record)
  const sources = Object.fromEntries(below('inventory/').map(([path, bytes]) => [path, bytes.toString('base64')]))
  const isComplete =
    Object.hasOwn(sources, manifest.inventory.main) &&
    indexSchema.parse(indexOf(files)).revision === newestRevision(files.keys()) &&
    [...files.keys()].every((path) => (revisionIn(path) ?? 0) <= highestRevision)
  if (!isComplete) throw new Error('the files of the state do not fit its description')
  return { ...manifest, inventory: { ...manifest.inventory, sources }, files }
}
