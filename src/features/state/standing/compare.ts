import { isDeepStrictEqual } from 'node:util'

import { commandTraits } from '#engine/command-traits.ts'
import { meaningDigest, signerIn, sourceDigest, type AppliedInventory, type WrittenInventory } from '../inventory.ts'
import type { LocalCopy, Position } from '../local/copy.ts'
import { digestOfValues, mergedValues, sharedValues, type InventoryValues } from './values.ts'

/**
 * The applied inventory is the one that any administrator has last applied to the cluster; the hosts store it. This
 * says why a local inventory file lacks some of its changes.
 * - `old`: the file was once the applied one, and has not been edited since.
 * - `earlier`: it equals an inventory that was applied before, so it is an old checkout or a revert.
 * - `old and edited`: both the file and the applied one have changed since they last matched.
 * - `unknown`: they have never matched in this directory, so it is unknown which of them has changed.
 */
export type InventoryLag = 'old' | 'earlier' | 'old and edited' | 'unknown'

/**
 * A local inventory that lacks changes of the applied one. "Shared values" are those that describe the cluster, without
 * one machine's logins and paths.
 */
export interface Outdated {
  difference: InventoryLag
  localInventory: WrittenInventory
  applied: AppliedInventory
  /** The shared values that were applied, with the local edits. */
  values: InventoryValues
  /** An update of the file to `values` would lose no edit. */
  canUpdate: boolean
}

/**
 * Compares the local inventory (`written`) with the applied one (`base.inventory`). `agreed` describes both at the last
 * time that they matched. Returns undefined if the local one lacks none of the applied changes, even if it has edits of
 * its own.
 */
export function outdatedOf({ base, agreed }: Position, written: WrittenInventory): Outdated | undefined {
  if (base === undefined) return undefined
  // The certificate of an external CA (the signer) counts as a value. If only one side could read it, both get it.
  const localInventory = withCaOf(base.inventory, written)
  const applied = withCaOf(written, base.inventory)
  const localShared = sharedValues(localInventory)
  const appliedShared = sharedValues(applied)
  if (isDeepStrictEqual(localShared, appliedShared)) return undefined
  // Earlier releases of etcd-deploy recorded only a digest of the agreed values (`meaning`). To get the values, look
  // for the side that still has this digest.
  const unchangedSide = [applied, localInventory].find((each) => meaningDigest(each) === agreed?.meaning)
  // Those releases also stored no CA of the signer. If one of them has stored the applied inventory, and it is
  // unchanged, the local file lacks nothing.
  const lacksCa = signerIn(applied.value) !== undefined && base.inventory.signerCa === undefined
  if (unchangedSide === applied && lacksCa) return undefined
  const commonBase = agreed?.values ?? (unchangedSide && sharedValues(unchangedSide))
  // Merge as Git does. The common base has the values at the last time that both inventories agreed.
  const merged = commonBase === undefined ? appliedShared : mergedValues(commonBase, appliedShared, localShared)
  const isEarlier = applied.earlier?.includes(digestOfValues(localShared)) === true
  // Suppose that another controller has applied the same edit as the local file has, and then reverted it. The merge
  // keeps that edit, but the file is outdated. `at` is the time at which an inventory was applied.
  const wasReverted = isEarlier && agreed?.at !== undefined && agreed.at !== applied.at
  if (isDeepStrictEqual(merged, localShared) && !wasReverted) return undefined
  const unedited = { localInventory, applied, values: appliedShared, canUpdate: true }
  if (isDeepStrictEqual(commonBase, localShared)) return { ...unedited, difference: 'old' }
  if (isEarlier) return { ...unedited, difference: 'earlier' }
  if (commonBase === undefined) return { ...unedited, difference: 'unknown', canUpdate: false }
  // If the merge gives the same result whichever side wins, no edits conflict.
  const canUpdate = isDeepStrictEqual(merged, mergedValues(commonBase, localShared, appliedShared))
  return { localInventory, applied, values: merged, canUpdate, difference: 'old and edited' }
}

/**
 * What a command does with an outdated inventory.
 * - `applied`: it works with the applied values.
 * - `update first`: the same, but it begins no change of the members' configuration.
 * - `own`: it works with the local file, and asks before it applies that.
 */
export type Conduct = 'applied' | 'update first' | 'own'

/**
 * Decides what a command does with an outdated inventory, by the rules in docs/shared-state.md. `unfinished` is the
 * name of the unfinished operation, if any.
 */
export function conductOf(command: string | undefined, difference: InventoryLag, unfinished?: string): Conduct {
  if (difference === 'unknown') return 'own'
  if (command === undefined) return 'applied'
  const { kind, inventory, sharedState } = commandTraits(command)
  // The command exists to apply or preview the local file, as `up` and `plan` do.
  if (inventory !== undefined) return 'own'
  // For example, the command `member add` resumes the operation `member add`.
  const resumes = unfinished !== undefined && `${command} `.startsWith(`${unfinished} `)
  if (kind !== 'changes' || resumes) return 'applied'
  // Commands such as `state passphrase` use the local file, as they must not trust code stored with the old passphrase.
  return difference === 'old' && sharedState !== 'own' ? 'update first' : 'own'
}

/** Whether both inventories describe the same cluster, apart from the logins and paths of each machine. */
export function isApplied(applied: WrittenInventory, localInventory: WrittenInventory): boolean {
  return isDeepStrictEqual(
    sharedValues(withCaOf(localInventory, applied)),
    sharedValues(withCaOf(applied, localInventory)),
  )
}

/**
 * The record that the local inventory has all changes of the applied one. Later comparisons use it as their common
 * base.
 */
export function agreementRecord(applied: AppliedInventory, localInventory: WrittenInventory = applied): Position {
  const values = sharedValues(withCaOf(localInventory, applied))
  return { agreed: { meaning: meaningDigest(applied), spelling: sourceDigest(localInventory), values, at: applied.at } }
}

/** Records the agreement if the local inventory equals the applied one, and that is not recorded yet. */
export async function noteIfApplied(local: LocalCopy, localInventory: WrittenInventory): Promise<void> {
  const { base, agreed } = local.position()
  if (base === undefined || !isApplied(base.inventory, localInventory) || local.isInUse()) return
  if (agreed?.at === base.inventory.at) return
  // Ignore a failed write: at worst, the user is asked once more.
  await local.update(agreementRecord(base.inventory, localInventory)).catch(() => {})
}

/**
 * If `inventory` lacks the signer's CA, copies it from the first argument, provided that both name the same CA file.
 */
function withCaOf<T extends WrittenInventory>({ signerCa, value }: WrittenInventory, inventory: T): T {
  const isSameFile = signerIn(value)?.ca === signerIn(inventory.value)?.ca
  return isSameFile && signerCa !== undefined ? { signerCa, ...inventory } : inventory
}
