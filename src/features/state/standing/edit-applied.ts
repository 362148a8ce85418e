import { join } from 'node:path'

import type { Editing } from '#editing/edit.ts'
import type { Cluster } from '#inventory/model.ts'
import type { FileEdit } from '#inventory/source/file-edit.ts'
import { sourceText } from '#inventory/source/print.ts'
import { replacedLines } from '#inventory/source/replaced-lines.ts'
import { withValues } from '#inventory/source/with-values.ts'
import { tryInventory } from '#inventory/trial.ts'
import { notConfirmed } from '#session/confirm.ts'
import { signerIn, sourceIn, valuesOf, type WrittenInventory } from '../inventory.ts'
import { resolved } from '../takeover/resolved.ts'
import type { Outdated } from './compare.ts'
import { updateFirst } from './report.ts'
import { signerAccess } from './signer.ts'
import { forController, sharedValues } from './values.ts'

/**
 * Makes an edit in the values that a command works with, as `recover` must drop dead nodes although the local file is
 * old. The edit runs on printed values, so no code of another controller runs here.
 */
export async function editedValues(
  { cluster, emit, ask }: Editing,
  outdated: Outdated,
  change: FileEdit,
  folder: string,
): Promise<Cluster> {
  const edited =
    change.insertsCode === true ? undefined : change.edit(`export default ${sourceText(valuesOf(cluster))}\n`)
  const trial = edited?.kind === 'edited' ? await tryInventory(join(folder, 'applied.mjs'), edited.text) : undefined
  if (trial === undefined || 'why' in trial) throw updateFirst(outdated, cluster.file)
  emit({
    type: 'note',
    message: 'your file is old, so only the applied inventory is edited:',
    lines: [...change.toMake],
  })
  if (change.isConfirmed !== true && !(await ask.confirm('Edit it as shown?', '--yes'))) throw notConfirmed()
  const result = { ...resolved(valuesOf(trial.cluster), cluster.file), pki: cluster.pki }
  await change.beforeWriting?.(replacedLines(sourceIn(outdated.applied), sourceIn(appliedWith(outdated, result))))
  return result
}

/** The applied inventory with the values of this cluster, but still with the logins and the signer of its author. */
export function appliedWith({ applied }: Outdated, cluster: Cluster): WrittenInventory {
  const own = valuesOf(cluster)
  const [shared, before] = [sharedValues({ value: own }), signerIn(applied.value)]
  const value = forController(shared, applied.value, own, before && signerAccess(applied))
  const edited = withValues(applied.main, sourceIn(applied), applied.value, value)
  // If the source cannot be edited, keep it. A controller that takes over detects that it differs from the values.
  const main = edited.kind === 'edited' && { [applied.main]: Buffer.from(edited.text).toString('base64') }
  return { ...applied, value, sources: { ...applied.sources, ...main } }
}
