import { isDeepStrictEqual } from 'node:util'

import { commandTraits } from '#engine/command-traits.ts'
import { meaningOf, signerIn, spellingOf, type AppliedInventory, type WrittenInventory } from '../inventory.ts'
import type { LocalCopy, Position } from '../local/copy.ts'
import { digestOfValues, merged, sharedValues, type Values } from './values.ts'

/**
 * How a local inventory lacks changes of the applied one.
 * - `old`: it was the applied one, and is not edited since.
 * - `earlier`: it equals an inventory that was applied before. So it is an old checkout, or a revert.
 * - `old and edited`: both sides have changes.
 * - `unknown`: this directory has never had the applied one, so the changes may be on either side.
 */
export type Difference = 'old' | 'earlier' | 'old and edited' | 'unknown'

export interface Outdated {
  difference: Difference
  own: WrittenInventory
  applied: AppliedInventory
  /** The shared values that were applied, with the local edits. */
  values: Values
  /** An update of the file to `values` would lose no edit. */
  canUpdate: boolean
}

/** The one comparison of inventories. Returns undefined if the local one is the applied one, with or without edits. */
export function outdatedOf({ base, agreed }: Position, written: WrittenInventory): Outdated | undefined {
  if (base === undefined) return undefined
  const [own, applied] = [withCaOf(base.inventory, written), withCaOf(written, base.inventory)]
  const [ours, theirs] = [sharedValues(own), sharedValues(applied)]
  if (isDeepStrictEqual(ours, theirs)) return undefined
  // Earlier releases have noted only the digest, and have stored no CA.
  const noted = [applied, own].find((each) => meaningOf(each) === agreed?.meaning)
  const lacksCa = signerIn(applied.value) !== undefined && base.inventory.signerCa === undefined
  if (noted === applied && lacksCa) return undefined
  const common = agreed?.values ?? (noted && sharedValues(noted))
  const values = common === undefined ? theirs : merged(common, theirs, ours)
  const isEarlier = applied.earlier?.includes(digestOfValues(ours)) === true
  // The local file may contain a change that another controller has applied and since reverted. That is no local edit.
  const wasReverted = isEarlier && agreed?.at !== undefined && agreed.at !== applied.at
  if (isDeepStrictEqual(values, ours) && !wasReverted) return undefined
  const unedited = { own, applied, values: theirs, canUpdate: true }
  if (isDeepStrictEqual(common, ours)) return { ...unedited, difference: 'old' }
  if (isEarlier) return { ...unedited, difference: 'earlier' }
  if (common === undefined) return { ...unedited, difference: 'unknown', canUpdate: false }
  const canUpdate = isDeepStrictEqual(values, merged(common, ours, theirs))
  return { own, applied, values, canUpdate, difference: 'old and edited' }
}

/**
 * What a command does with an outdated inventory.
 * - `applied`: it works with the applied values.
 * - `update first`: the same, but it begins no change of the members' configuration.
 * - `own`: it works with the local file, and asks before it applies that.
 */
export type Conduct = 'applied' | 'update first' | 'own'

/** The rules in docs/shared-state.md. `unfinished` is the name of the operation that has a record. */
export function conductOf(command: string | undefined, difference: Difference, unfinished?: string): Conduct {
  if (difference === 'unknown') return 'own'
  if (command === undefined) return 'applied'
  const { kind, inventory, sharedState } = commandTraits(command)
  if (inventory !== undefined) return 'own'
  const resumes = unfinished !== undefined && `${command} `.startsWith(`${unfinished} `)
  if (kind !== 'changes' || resumes) return 'applied'
  // Commands such as `state passphrase` use the local file, as they must not trust code stored with the old passphrase.
  return difference === 'old' && sharedState !== 'own' ? 'update first' : 'own'
}

export function isApplied(applied: WrittenInventory, own: WrittenInventory): boolean {
  return isDeepStrictEqual(sharedValues(withCaOf(own, applied)), sharedValues(withCaOf(applied, own)))
}

/** The note that the local inventory has all of the applied one. Later differences are judged from here. */
export function agreement(applied: AppliedInventory, own: WrittenInventory = applied): Position {
  const values = sharedValues(withCaOf(own, applied))
  return { agreed: { meaning: meaningOf(applied), spelling: spellingOf(own), values, at: applied.at } }
}

export async function noteIfApplied(local: LocalCopy, own: WrittenInventory): Promise<void> {
  const { base, agreed } = local.position()
  if (base === undefined || !isApplied(base.inventory, own) || local.isInUse()) return
  if (agreed?.at === base.inventory.at) return
  // Ignore a failed write: at worst, the user is asked once more.
  await local.update(agreement(base.inventory, own)).catch(() => {})
}

/**
 * If `inventory` lacks the signer's CA, copies it from the first argument, provided that both name the same CA file.
 */
function withCaOf<T extends WrittenInventory>({ signerCa, value }: WrittenInventory, inventory: T): T {
  const isSameFile = signerIn(value)?.ca === signerIn(inventory.value)?.ca
  return isSameFile && signerCa !== undefined ? { signerCa, ...inventory } : inventory
}
