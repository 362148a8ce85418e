import { DeployError } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { NewerFormat } from '#migrations/newer-format.ts'
import { migrateManifest, sharedStateFormat } from '#migrations/shared-state.ts'
import { digestOf, indexOf, largestState, newestRevision, recordName, revisionIn, type StateFiles } from '../files.ts'
import type { Lineage } from '../history.ts'
import type { AppliedInventory } from '../inventory.ts'
import { packArchive, unpackArchive } from './archive.ts'
import { seal, unseal, type StateKey } from './keyring.ts'
import { maxCaRevision, indexSchema, manifestSchema } from './schema.ts'

/**
 * A state is an encrypted archive of `pki/` and the inventory. This is its description: `state.json` in the archive.
 */
export interface Manifest extends Lineage {
  cluster: string
  /** The ID of the state from which it was made. */
  parent: string | null
  inventory: AppliedInventory
}

/** A state that was decrypted and authenticated. `sealed` is its encrypted file. */
export interface OpenedState extends Manifest {
  files: StateFiles
  sealed: Buffer
  key: StateKey
}

/** Encrypts a gzipped tar archive, so that `age --decrypt FILE | tar xz` unpacks it. The manifest needs an identity. */
export async function sealState(
  manifest: Omit<Manifest, 'id'>,
  files: StateFiles,
  key: StateKey,
): Promise<OpenedState> {
  const { sources, ...inventory } = manifest.inventory
  const stored = { format: sharedStateFormat, ...manifest, inventory }
  const entries = new Map<string, Buffer>()
  entries.set(manifestName, Buffer.from(`${JSON.stringify(stored, undefined, 2)}\n`))
  for (const [path, text] of Object.entries(sources)) entries.set(`inventory/${path}`, Buffer.from(text, 'base64'))
  // In the archive, the files lie in `pki/CLUSTER/`, as on disk. In memory, their paths lack the cluster's name.
  for (const [path, bytes] of files) entries.set(path.replace(/^pki\//, `pki/${manifest.cluster}/`), bytes)
  const plain = await packArchive(entries)
  const sealed = await seal(plain, key)
  // Read the state back. Otherwise one that all controllers ignore would replace the good one on the hosts.
  if (sealed.length > largestState || (await contentOf(plain).catch(undefinedIfDamaged)) === undefined)
    throw new DeployError({
      code: 'state-not-stored',
      message: 'the shared state would be too large, or have a file that controllers reject',
      next: 'remove files that are not from etcd-deploy from pki/, and large imports from the inventory',
    })
  return { ...manifest, id: digestOf(sealed), files, sealed, key }
}

/** Decrypts and unpacks a state. Returns `locked` if none of the passphrases fits. */
export async function openSealed(
  sealed: Buffer,
  passphrases: () => Promise<readonly Secret[]>,
): Promise<OpenedState | 'locked' | 'damaged'> {
  const unsealed = await unseal(sealed, passphrases)
  if (typeof unsealed === 'string') return unsealed
  const content = await contentOf(unsealed.plain).catch(undefinedIfDamaged)
  return content === undefined ? 'damaged' : { ...content, id: digestOf(sealed), sealed, key: unsealed.key }
}

/** A newer state must not count as damaged, because a damaged one is ignored and then replaced. */
function undefinedIfDamaged(error: unknown): undefined {
  if (error instanceof NewerFormat) throw error
}

const manifestName = 'state.json'

/** Throws if anything in the archive is not as `sealState` writes it. */
async function contentOf(plain: Buffer): Promise<Omit<OpenedState, 'id' | 'sealed' | 'key'>> {
  const entries = await unpackArchive(plain)
  const stored = JSON.parse(String(entries.get(manifestName))) as Record<string, unknown>
  const manifest = manifestSchema.parse(migrateManifest(stored))
  const below = (prefix: string): [string, Buffer][] =>
    [...entries].flatMap(([path, bytes]) => (path.startsWith(prefix) ? [[path.slice(prefix.length), bytes]] : []))
  const files = new Map(below(`pki/${manifest.cluster}/`).map(([path, bytes]) => [`pki/${path}`, bytes]))
  const record = entries.get(recordName)
  if (record !== undefined) files.set(recordName, record)
  const sources = Object.fromEntries(below('inventory/').map(([path, bytes]) => [path, bytes.toString('base64')]))
  const isComplete =
    Object.hasOwn(sources, manifest.inventory.main) &&
    indexSchema.parse(indexOf(files)).revision === newestRevision(files.keys()) &&
    [...files.keys()].every((path) => (revisionIn(path) ?? 0) <= maxCaRevision)
  if (!isComplete) throw new Error('the files of the state do not fit its description')
  return { ...manifest, inventory: { ...manifest.inventory, sources }, files }
}
