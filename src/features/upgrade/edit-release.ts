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
import { translateSettings, type Translation } from './translate-settings.ts'

/**
 * Sets the release in the inventory, and gives the settings the names that this release uses. `isEdited` is false if
 * code computes these values, so that the user must edit them.
 */
export async function editRelease(
  session: Editing,
  release: string,
  { beforeWriting, enablesV2 }: { beforeWriting?: () => Promise<void>; enablesV2?: boolean } = {},
): Promise<{ cluster: Cluster; isEdited: boolean }> {
  const { cluster, edits, removed } = await withRelease(session, release, enablesV2)
  if (edits.length === 0) return { cluster, isEdited: true }
  const meaning = ({ version, nodes }: Cluster) => [version, nodes.map(({ settings }) => settings)]
  const outcome = await changeInventoryFile(session, {
    edit: (source) => edited(source, { edits, removed }),
    toMake: [...removed.map((path) => `remove ${pathText(path)}`), ...edits.map(editText)],
    outdated: edits.flatMap(({ from }) => (typeof from === 'string' ? [from] : [])),
    leadsTo: (other) => isDeepStrictEqual(meaning(other), meaning(cluster)),
    ...(beforeWriting && { beforeWriting }),
  })
  return { cluster, isEdited: outcome.kind !== 'computed' }
}

/**
 * Returns true if the user has since changed the release in the inventory. A computed version does not count, because
 * `upgrade` cannot edit it.
 */
export async function wasReverted({ cluster }: Pick<Editing, 'cluster'>, release: string): Promise<boolean> {
  const { file, version } = cluster
  if (version === release) return false
  const edits = [{ path: ['version'], from: version, to: release }]
  return editInventory(await readText(file), edits).kind === 'edited'
}

/** Returns the cluster with this release. It rejects settings that the release has under no name. */
export async function withRelease(
  { cluster }: Pick<Editing, 'cluster'>,
  release: string,
  enablesV2 = false,
): Promise<Translation & { cluster: Cluster }> {
  const inventory = await declaredValues(cluster)
  const { edits: ofRelease, removed } = await editsFor(cluster, inventory, release)
  const edits = [...ofRelease, ...(enablesV2 ? [{ path: ['settings', 'enable-v2'], to: true }] : [])]
  const next = 'correct this, or choose another release'
  return { edits, removed, cluster: editedCluster(cluster.file, withEdits(inventory, edits, removed), next) }
}

async function editsFor({ file, version }: Cluster, inventory: unknown, release: string): Promise<Translation> {
  if (release === version) return { edits: [], removed: [] }
  const parsed = schema.parse(inventory)
  const plain = { edits: [{ path: ['version'], from: parsed.version, to: release }], removed: [] }
  const exact = parseVersion(release)
  if (exact === undefined || sameSeries(exact, version)) return plain
  const { edits, removed } = translateSettings(parsed, exact)
  const whole = { edits: [...plain.edits, ...edits], removed }
  if (edited(await readText(file), whole).kind === 'edited') return whole
  // 3.6 accepts both names, so the user need not edit computed settings for it.
  const { kind } = examineInventory(withEdits(inventory, plain.edits), { file, connects: false })
  return kind === 'right' ? plain : whole
}

function edited(source: string, { edits, removed }: Translation): Edited {
  let text = source
  for (const path of removed) {
    const without = removeFromSource(text, path)
    if (without.kind === 'computed') return without
    text = without.text
  }
  return editInventory(text, edits)
}
