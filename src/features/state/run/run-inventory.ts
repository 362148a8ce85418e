import { commandTraits } from '#engine/command-traits.ts'
import type { Cluster } from '#inventory/model.ts'
import type { FileEdit } from '#inventory/source/file-edit.ts'
import type { Session } from '#session/session.ts'
import { sourceDigest, writtenInventory, type AppliedInventory, type WrittenInventory } from '../inventory.ts'
import { isApplied, noteIfApplied } from '../standing/compare.ts'
import { confirmUndoing, undoingError, updateAdvice, updateFirstError } from '../standing/report.ts'
import type { SyncStatus } from '../standing/working-cluster.ts'
import { markAppliedNow, type SharedStateParts } from './parts.ts'

/**
 * Administrators share a state that is stored on the hosts. It includes the inventory that was last applied to the
 * cluster, so that someone with an older file does not undo a colleague's changes. This class decides for one run
 * whether it may apply its inventory, and whether that is then stored as the applied one.
 *
 * `SyncStatus.outdated` is set if the local file lacks applied changes. `conduct` then says what the run does:
 * - `own`: it uses the local file, and asks before it applies that. A run with an up-to-date file has this value too.
 * - `applied`: it uses the applied values instead of the file.
 * - `update first`: it uses the applied values, but refuses to change the cluster until the file is updated.
 *
 * `parts.local` is this machine's copy of the shared state, and `base` the version that it last fetched or stored.
 */
export class RunInventory {
  /** The cluster after the edits of this run. */
  cluster: Cluster
  /**
   * The user has declined to update an outdated file. No question about undoing follows, as its safe answer would be
   * the opposite one.
   */
  isUpdateDeclined = false
  readonly #session: Session
  readonly #command: string
  readonly #parts: SharedStateParts
  #syncStatus: SyncStatus
  /** What this run records if it applies an inventory. */
  #inventory: WrittenInventory
  /** Whether to store `#inventory` as the applied one: not at all, only if a host changes, or in any case. */
  #whenToRecord: 'with a change' | 'always' | undefined
  /** The run may undo a colleague's changes: `askIfOutdated` has passed, and must not ask again. */
  #mayUndo = false

  constructor(session: Session, command: string, parts: SharedStateParts, syncStatus: SyncStatus) {
    this.cluster = session.cluster
    this.#session = session
    this.#command = command
    this.#parts = parts
    this.#syncStatus = syncStatus
    this.#inventory = writtenInventory(syncStatus.written)
  }

  /** How the local file compares with the applied inventory. */
  get standing(): SyncStatus {
    return this.#syncStatus
  }

  /** Starts the run, or starts it again after a newer shared state was fetched. */
  async begin(syncStatus = this.#syncStatus): Promise<void> {
    this.#syncStatus = syncStatus
    this.#whenToRecord = undefined
    this.#mayUndo = false
    await noteIfApplied(this.#parts.local, this.#inventory)
  }

  /** The run is about to apply the whole inventory, so its first change of a host records that inventory. */
  async beforeApplyingAll(): Promise<void> {
    const { outdated, conduct } = this.#syncStatus
    // A run that uses the applied values has something new to store only if local edits were merged into them.
    if (conduct === 'own') this.#whenToRecord ??= 'with a change'
    else if (outdated?.difference === 'old and edited') {
      this.#inventory = (await import('../standing/edit-applied.ts')).appliedWith(outdated, this.cluster)
      this.#whenToRecord ??= 'with a change'
    }
  }

  /** A host is about to change, so an inventory that was waiting for that must now be recorded. */
  beforeChange(): void {
    if (this.#whenToRecord !== undefined) this.#whenToRecord = 'always'
  }

  /**
   * After a successful `up`, records the inventory as applied even if no host changed. Other commands do not, as they
   * compare the hosts with only a part of it.
   */
  afterSuccess(): void {
    if (commandTraits(this.#command).inventory === 'applies' && this.#isNew()) this.#whenToRecord = 'always'
  }

  /** Refuses, or asks once, before a run changes the cluster with an outdated file. */
  async askIfOutdated(): Promise<void> {
    const { outdated, conduct } = this.#syncStatus
    if (outdated !== undefined && conduct === 'update first') throw updateFirstError(outdated, this.cluster.file)
    if (outdated !== undefined && conduct === 'own' && !this.#mayUndo) {
      if (this.isUpdateDeclined) throw undoingError(outdated, updateAdvice(outdated, this.cluster.file))
      await confirmUndoing(this.#session, this.#parts.local, outdated)
    }
    this.#mayUndo = true
  }

  /**
   * For a command that edits the inventory. If the run uses the applied values instead of its outdated file, this edits
   * those and returns the result. Otherwise it returns undefined, and the caller must edit the file.
   */
  async editApplied(change: FileEdit): Promise<Cluster | undefined> {
    const { outdated, conduct } = this.#syncStatus
    if (outdated === undefined || conduct === 'own') return undefined
    // Only a command that applies its own edit may edit the applied values. Other edits must be in the file for `up`.
    if (conduct !== 'applied' || commandTraits(this.#command).kind === 'reads')
      throw updateFirstError(outdated, this.cluster.file)
    const { appliedWith, editedValues } = await import('../standing/edit-applied.ts')
    this.cluster = await editedValues(
      { ...this.#session, cluster: this.cluster },
      outdated,
      change,
      this.#parts.local.folder,
    )
    this.#inventory = appliedWith(outdated, this.cluster)
    this.#whenToRecord = 'always'
    return this.cluster
  }

  /**
   * Takes note that the command has edited the file. An outdated file is recorded only if the user has agreed to that.
   */
  edited(cluster: Cluster): void {
    const isOutdated = !this.#mayUndo && this.#syncStatus.outdated !== undefined
    this.cluster = cluster
    this.#inventory = writtenInventory(cluster)
    if (!isOutdated) this.#whenToRecord = 'always'
  }

  /** Whether the run has an inventory to record that differs from the stored one. */
  isUnstored(): boolean {
    const applied = this.#parts.replica.base?.inventory
    if (this.#whenToRecord !== 'always' || applied === undefined) return this.#whenToRecord === 'always'
    // `signerCa` is the certificate of an external CA. If this machine cannot read its file, that is no difference.
    const { signerCa = applied.signerCa } = this.#inventory
    return sourceDigest(applied) !== sourceDigest(this.#inventory) || signerCa !== applied.signerCa
  }

  /**
   * Returns the inventory for the next version of the shared state. `isLocal` is true if it comes from the local file.
   */
  toStore(): { inventory: AppliedInventory; isLocal: boolean } {
    const before = this.#parts.replica.base?.inventory
    if (before !== undefined && !this.isUnstored()) return { inventory: before, isLocal: false }
    return { inventory: markAppliedNow(this.#inventory, before), isLocal: this.#syncStatus.conduct === 'own' }
  }

  /**
   * Whether the local inventory is worth storing. Administrators' files can differ in their SSH logins alone. Such a
   * difference counts only after a local edit, or two machines would keep overwriting each other's inventory.
   */
  #isNew(): boolean {
    const { base, agreed } = this.#parts.local.position()
    if (base === undefined || !isApplied(base.inventory, this.#inventory)) return true
    // `agreed.spelling` is the digest of the file's exact text at the last time that it matched the applied inventory.
    return agreed !== undefined && agreed.spelling !== sourceDigest(this.#inventory)
  }
}
