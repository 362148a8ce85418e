import { isDeepStrictEqual } from 'node:util'

import { readText } from '#base/text-file.ts'
import { changeInventoryFile, editText, type Editing } from '#editing/edit.ts'
import { declaredValues, editedCluster } from '#editing/validate-edits.ts'
import { parseVersion, sameSeries } from '#etcd/releases/versions.ts'
import { pathText } from '#inventory/mistakes/describe.ts'
import type { Cluster } from '#inventory/model.ts'
import { examineInventory } from '#inventory/resolve.ts'
import { schema } from '#inventory/schema.ts'
import { editInventory, type Edited } from '#inventory/source/edit.ts'
import { removeFromSource } from '#inventory/source/remove.ts'
import { withEdits } from '#inventory/source/with-edits.ts'
import { translateSettings, type SettingsTranslation } from './translate-settings.ts'

/**
 * Sets the release in the inventory, and gives the settings the names that this release uses. With `enablesV2`, it also
 * sets `enable-v2`. `isEdited` is false if code computes these values, so that the user must edit them.
 */
export async function editRelease(
  session: Editing,
  release: string,
  { beforeWriting, enablesV2 }: { beforeWriting?: () => Promise<void>; enablesV2?: boolean } = {},
): Promise<{ cluster: Cluster; isEdited: boolean }> {
  const { cluster, edits, removed } = await withRelease(session, release, enablesV2)
  if (edits.length === 0) return { cluster, isEdited: true }
  const versionAndSettings = ({ version, nodes }: Cluster) => [version, nodes.map(({ settings }) => settings)]
  const outcome = await changeInventoryFile(session, {
    edit: (source) => edited(source, { edits, removed }),
    // Shown if the user must make the edits by hand.
    toMake: [...removed.map((path) => `remove ${pathText(path)}`), ...edits.map(editText)],
    // The replaced values, which should not remain elsewhere in the file.
    outdated: edits.flatMap(({ from }) => (typeof from === 'string' ? [from] : [])),
    // Tells whether an edited inventory has the intended result.
    leadsTo: (other) => isDeepStrictEqual(versionAndSettings(other), versionAndSettings(cluster)),
    ...(beforeWriting && { beforeWriting }),
  })
  return { cluster, isEdited: outcome.kind !== 'computed' }
}

/**
 * Whether the user has changed the version in the inventory since `upgrade` set it to `release`. A version that code
 * computes does not count: it differs because `upgrade` could not edit it.
 */
export async function wasReverted({ cluster }: Pick<Editing, 'cluster'>, release: string): Promise<boolean> {
  const { file, version } = cluster
  if (version === release) return false
  const edits = [{ path: ['version'], from: version, to: release }]
  return editInventory(await readText(file), edits).kind === 'edited'
}

/**
 * Returns the cluster with this release, and the edits that lead to it. Throws for a setting that the release lacks.
 */
export async function withRelease(
  { cluster }: Pick<Editing, 'cluster'>,
  release: string,
  enablesV2 = false,
): Promise<SettingsTranslation & { cluster: Cluster }> {
  const inventory = await declaredValues(cluster)
  const { edits: releaseEdits, removed } = await editsFor(cluster, inventory, release)
  const edits = [...releaseEdits, ...(enablesV2 ? [{ path: ['settings', 'enable-v2'], to: true }] : [])]
  const next = 'correct this, or choose another release'
  return { edits, removed, cluster: editedCluster(cluster.file, withEdits(inventory, edits, removed), next) }
}

async function editsFor({ file, version }: Cluster, inventory: unknown, release: string): Promise<SettingsTranslation> {
  if (release === version) return { edits: [], removed: [] }
  const parsed = schema.parse(inventory)
  const versionOnly = { edits: [{ path: ['version'], from: parsed.version, to: release }], removed: [] }
  const exact = parseVersion(release)
  if (exact === undefined || sameSeries(exact, version)) return versionOnly
  const { edits, removed } = translateSettings(parsed, exact)
  const withSettings = { edits: [...versionOnly.edits, ...edits], removed }
  if (edited(await readText(file), withSettings).kind === 'edited') return withSettings
  // Code in the inventory computes the settings, so they cannot be edited. Leave them if they are still valid, as 3.6
  // accepts both the old and the new names.
  const { kind } = examineInventory(withEdits(inventory, versionOnly.edits), { file, connects: false })
  return kind === 'right' ? versionOnly : withSettings
}

function edited(source: string, { edits, removed }: SettingsTranslation): Edited {
  let text = source
  for (const path of removed) {
    const without = removeFromSource(text, path)
    if (without.kind === 'computed') return without
    text = without.text
  }
  return editInventory(text, edits)
}
