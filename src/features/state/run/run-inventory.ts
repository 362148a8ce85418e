import { commandTraits } from '#engine/command-traits.ts'
import type { Cluster } from '#inventory/model.ts'
import type { FileEdit } from '#inventory/source/file-edit.ts'
import type { Session } from '#session/session.ts'
import { spellingOf, writtenInventory, type AppliedInventory, type WrittenInventory } from '../inventory.ts'
import { isApplied, noteIfApplied } from '../standing/compare.ts'
import { confirmUndoing, updateFirst } from '../standing/report.ts'
import type { Standing } from '../standing/working-cluster.ts'
import { appliedNow, type Parts } from './parts.ts'

/** Decides whether a run may apply its inventory, and when that becomes the applied one in the shared state. */
export class RunInventory {
  /** The cluster after the edits of this run. */
  cluster: Cluster
  readonly #session: Session
  readonly #command: string
  readonly #parts: Parts
  #standing: Standing
  /** What this run records if it applies an inventory. */
  #inventory: WrittenInventory
  /** When to record the inventory as applied: at the next change of a host, or even if no host changes. */
  #records: 'with a change' | 'always' | undefined
  #mayUndo = false

  constructor(session: Session, command: string, parts: Parts, standing: Standing) {
    this.cluster = session.cluster
    this.#session = session
    this.#command = command
    this.#parts = parts
    this.#standing = standing
    this.#inventory = writtenInventory(standing.written)
  }

  get standing(): Standing {
    return this.#standing
  }

  async begin(standing = this.#standing): Promise<void> {
    this.#standing = standing
    this.#records = undefined
    this.#mayUndo = false
    await noteIfApplied(this.#parts.local, this.#inventory)
  }

  /** The run is about to apply the whole inventory, so its first change of a host records that inventory. */
  async beforeApplyingAll(): Promise<void> {
    const { outdated, conduct } = this.#standing
    if (conduct === 'own') this.#records ??= 'with a change'
    else if (outdated?.difference === 'old and edited') {
      this.#inventory = (await import('../standing/edit-applied.ts')).appliedWith(outdated, this.cluster)
      this.#records ??= 'with a change'
    }
  }

  beforeChange(): void {
    if (this.#records !== undefined) this.#records = 'always'
  }

  /** Only `up` records its inventory without a change, as only it has compared the hosts with all of it. */
  afterSuccess(): void {
    if (commandTraits(this.#command).inventory === 'applies' && this.#isNew()) this.#records = 'always'
  }

  /** Refuses, or asks once, before a run changes the cluster with an outdated file. */
  async askIfOutdated(): Promise<void> {
    const { outdated, conduct } = this.#standing
    if (outdated !== undefined && conduct === 'update first') throw updateFirst(outdated, this.cluster.file)
    if (outdated !== undefined && conduct === 'own' && !this.#mayUndo)
      await confirmUndoing(this.#session, this.#parts.local, outdated)
    this.#mayUndo = true
  }

  async editApplied(change: FileEdit): Promise<Cluster | undefined> {
    const { outdated, conduct } = this.#standing
    if (outdated === undefined || conduct === 'own') return undefined
    // Only a command that applies its own edit may edit the applied values. Other edits must be in the file for `up`.
    if (conduct !== 'applied' || commandTraits(this.#command).kind === 'reads')
      throw updateFirst(outdated, this.cluster.file)
    const { appliedWith, editedValues } = await import('../standing/edit-applied.ts')
    this.cluster = await editedValues(
      { ...this.#session, cluster: this.cluster },
      outdated,
      change,
      this.#parts.local.folder,
    )
    this.#inventory = appliedWith(outdated, this.cluster)
    this.#records = 'always'
    return this.cluster
  }

  edited(cluster: Cluster): void {
    const isOutdated = !this.#mayUndo && this.#standing.outdated !== undefined
    this.cluster = cluster
    this.#inventory = writtenInventory(cluster)
    if (!isOutdated) this.#records = 'always'
  }

  /** Whether the run has an inventory to record that differs from the stored one. */
  isUnstored(): boolean {
    const applied = this.#parts.replica.base?.inventory
    if (this.#records !== 'always' || applied === undefined) return this.#records === 'always'
    const { signerCa = applied.signerCa } = this.#inventory
    return spellingOf(applied) !== spellingOf(this.#inventory) || signerCa !== applied.signerCa
  }

  /** Returns the inventory for the next state. `isLocal`: it is that of the local file. */
  toStore(): { inventory: AppliedInventory; isLocal: boolean } {
    const before = this.#parts.replica.base?.inventory
    if (before !== undefined && !this.isUnstored()) return { inventory: before, isLocal: false }
    return { inventory: appliedNow(this.#inventory, before), isLocal: this.#standing.conduct === 'own' }
  }

  /** Two controllers whose inventories differ only in their logins must not keep storing new states in turns. */
  #isNew(): boolean {
    const { base, agreed } = this.#parts.local.position()
    if (base === undefined || !isApplied(base.inventory, this.#inventory)) return true
    return agreed !== undefined && agreed.spelling !== spellingOf(this.#inventory)
  }
}
