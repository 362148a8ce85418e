import { join } from 'node:path'

import type { Editing } from '#editing/edit.ts'
import type { Cluster } from '#inventory/model.ts'
import type { FileEdit } from '#inventory/source/file-edit.ts'
import { typeScriptText } from '#inventory/source/print.ts'
import { replacedLines } from '#inventory/source/replaced-lines.ts'
import { withValues } from '#inventory/source/with-values.ts'
import { tryInventory } from '#inventory/trial.ts'
import { notConfirmed } from '#session/confirm.ts'
import { signerIn, sourceIn, valuesOf, type WrittenInventory } from '../inventory.ts'
import { clusterFromValues } from '../takeover/resolved.ts'
import type { Outdated } from './compare.ts'
import { updateFirstError } from './report.ts'
import { signerAccess } from './signer.ts'
import { forController, sharedValues } from './values.ts'

/**
 * For a command that must edit the inventory, as `recover` does to drop dead nodes, although the local file is
 * outdated. The command then works with the values that a colleague has last applied to the cluster, so this edits
 * those, and returns the resulting cluster. The edit runs on a printed copy of the values in `folder`, so that no code
 * from the colleague's file runs here.
 */
export async function editedValues(
  { cluster, emit, ask }: Editing,
  outdated: Outdated,
  change: FileEdit,
  folder: string,
): Promise<Cluster> {
  const edited =
    change.insertsCode === true ? undefined : change.edit(`export default ${typeScriptText(valuesOf(cluster))}\n`)
  const trial = edited?.kind === 'edited' ? await tryInventory(join(folder, 'applied.mjs'), edited.text) : undefined
  if (trial === undefined || 'why' in trial) throw updateFirstError(outdated, cluster.file)
  emit({
    type: 'note',
    message: 'your file is old, so only the applied inventory is edited:',
    lines: [...change.toMake],
  })
  if (change.isConfirmed !== true && !(await ask.confirm('Edit it as shown?', '--yes'))) throw notConfirmed()
  const result = { ...clusterFromValues(valuesOf(trial.cluster), cluster.file), pki: cluster.pki }
  await change.beforeWriting?.(replacedLines(sourceIn(outdated.applied), sourceIn(appliedWith(outdated, result))))
  return result
}

/**
 * Returns the inventory to store on the hosts after such an edit. It has the values of `cluster`, but keeps the logins
 * and the settings for an external CA (the signer) of the colleague who applied it.
 */
export function appliedWith({ applied }: Outdated, cluster: Cluster): WrittenInventory {
  const localValues = valuesOf(cluster)
  const shared = sharedValues({ value: localValues })
  const before = signerIn(applied.value)
  const value = forController(shared, applied.value, localValues, before && signerAccess(applied))
  const edited = withValues(applied.main, sourceIn(applied), applied.value, value)
  // If the source cannot be edited, keep it. A controller that takes over detects that it differs from the values.
  const main = edited.kind === 'edited' && { [applied.main]: Buffer.from(edited.text).toString('base64') }
  return { ...applied, value, sources: { ...applied.sources, ...main } }
}
