import { isDeepStrictEqual } from 'node:util'

import { DeployError, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { commandTraits } from '#engine/command-traits.ts'
import type { LockKeeper, Script } from '#host/host.ts'
import type { Cluster } from '#inventory/model.ts'
import type { FileEdit } from '#inventory/source/file-edit.ts'
import type { Session } from '#session/session.ts'
import type { Sharing } from '#session/sharing.ts'
import { withLocks } from '#session/with-locks.ts'
import { digestsOf, newestRevision, type Digests } from '../files.ts'
import type { StateEntry } from '../history.ts'
import { connected, idIn } from '../hosts/shelves.ts'
import { agreementRecord } from '../standing/compare.ts'
import type { SyncStatus } from '../standing/working-cluster.ts'
import { stateChanged } from '../sync/replica.ts'
import type { SharedStateParts } from './parts.ts'
import { reportStored, warnOfObstacle } from './report.ts'
import { RunInventory } from './run-inventory.ts'

/**
 * Keeps the shared state up to date during one run of a command. The shared state is the encrypted copy of `pki/` and
 * the inventory that the hosts hold, so that several machines can manage the cluster.
 *
 * The keeper stores it before each change of a host, and before the locks are released. So a certificate that a host or
 * a client has received is always in the state. The calls come in this order: `begin`; for each time that the hosts are
 * locked, `taken`, `beforeChange` and `beforeRelease`; then `finish` and `close`.
 */
export class Keeper implements Sharing, LockKeeper {
  /** The script that reads the ID of a host's state. It runs in the command that takes the host's lock. */
  readonly probe: Script
  /** The session that the command uses. Its locks call this keeper. */
  readonly session: Session
  /** Decides which inventory is stored with the state. */
  readonly inventory: RunInventory
  /** Why no state can be stored in this run. */
  obstacle: DeployError | undefined
  /** Why the state could not be fetched at the start of the run. */
  notFetched: DeployError | undefined
  /** True once the run has begun to make the hosts match the inventory. */
  isApplying = false
  readonly #command: string
  /**
   * `local` is this machine's copy, and `replica` keeps it in sync with the hosts. `replica.base` is the state that was
   * fetched or stored last, and `replica.held` has the ID of each host's state.
   */
  readonly #parts: SharedStateParts
  #lockedHosts: readonly string[] = []
  #releaseLocalLock: (() => void) | undefined
  /** The ID of the state that this run began with, or has stored last. */
  #baseId: string | undefined
  #lastStored: StateEntry | undefined
  /** The checksums of the files in `pki/` at the start of the run, or when it last stored a state. */
  #filesBefore: Digests = {}
  #queue: Promise<void> = Promise.resolve()

  constructor(session: Session, command: string, parts: SharedStateParts, syncStatus: SyncStatus) {
    this.session = { ...session, sharing: this, fence: { ...session.fence, keeper: this } }
    this.probe = parts.shelves.probe
    this.inventory = new RunInventory(this.session, command, parts, syncStatus)
    this.#command = command
    this.#parts = parts
  }

  /** Whether the command repairs a broken cluster. It then continues even if no state can be stored. */
  get isRescue(): boolean {
    return commandTraits(this.#command).kind === 'repairs'
  }

  get isInventoryOld(): boolean {
    const difference = this.inventory.standing.outdated?.difference
    return difference === 'old' || difference === 'old and edited'
  }

  /** Remembers the state and the files at the start of the work, to detect changes later. */
  async begin(syncStatus?: SyncStatus): Promise<void> {
    const { local } = this.#parts
    this.isApplying = false
    this.#baseId = local.position().base?.id
    this.#filesBefore = digestsOf(local.files())
    await this.inventory.begin(syncStatus)
  }

  /**
   * Called before the run makes the hosts match the inventory: all of it, or only its certificates. Refuses if no state
   * could be stored, and asks before an outdated file undoes a colleague's changes.
   */
  async beforeApplying(part: 'all' | 'certificates'): Promise<void> {
    if (this.obstacle !== undefined && !this.isRescue) throw this.obstacle
    this.isApplying = true
    // The command `maintain` works with the inventory that was applied last, so an outdated local file cannot undo
    // anything.
    if (this.inventory.cluster.isMaintained === true) return
    await this.inventory.askIfOutdated()
    if (part === 'all') await this.inventory.beforeApplyingAll()
  }

  /**
   * Checks that the passphrase opens the present state. That is slow, so commands call it once they have work to do.
   */
  provePassphrase(): Promise<void> {
    return this.#attempt(() => this.#parts.replica.key())
  }

  /**
   * If the local file is outdated and the run works with the last applied inventory instead, edits that inventory and
   * returns the result. Otherwise returns undefined.
   */
  editApplied(change: FileEdit): Promise<Cluster | undefined> {
    return this.inventory.editApplied(change)
  }

  /** Called after the command has edited the inventory file. */
  inventoryEdited(cluster: Cluster): void {
    this.inventory.edited(cluster)
  }

  /** Runs `work`, which changes `pki/`, under the hosts' locks, and stores the result. */
  async changing<T>(work: () => Promise<T>): Promise<T> {
    const workAndStore = async (): Promise<T> => {
      const result = await work()
      await this.#checkpoint(true)
      return result
    }
    // Some commands hold the locks for their whole run, and cannot take them twice.
    if (this.#lockedHosts.length > 0) return workAndStore()
    await this.prove()
    return withLocks(this.session, workAndStore)
  }

  /** Refuses now if no state could be stored later. That includes the slow check of the passphrase. */
  async prove(): Promise<void> {
    this.refuseUnstorable()
    await this.#parts.replica.key()
  }

  /** The checks of `prove` that need no key. */
  refuseUnstorable(): void {
    if (this.obstacle !== undefined) throw this.obstacle
    const { connections } = this.session
    if (connected(connections).length === 0)
      throw refusedError({
        code: 'state-not-stored',
        message: 'this command stores the shared state on the hosts, but none is reachable',
        answered: [...connections]
          .flatMap(([name, each]) => ('error' in each ? [`${name}: ${each.error.message}`] : []))
          .join('\n'),
        next: `to find the cause: ${suggest`status`}`,
      })
  }

  /** Called once the run holds the hosts' locks. `probed` has the ID of each host's state, as read with the lock. */
  async taken(probed: ReadonlyMap<string, string>): Promise<void> {
    const { local, replica } = this.#parts
    this.#lockedHosts = [...probed.keys()]
    for (const [host, stdout] of probed) replica.held.set(host, idIn(stdout))
    await this.#attempt(async () => {
      this.#releaseLocalLock ??= await local.takeTurn(this.session.signal)
      if (replica.base?.id !== this.#baseId)
        throw stateChanged('another run on this controller has stored or fetched one')
      await replica.refuseNewer()
      // Check the passphrase before any host changes.
      if (this.isApplying) await replica.key()
      // If this run is killed, it may leave changes in `pki/` that were neither stored nor installed. The mark `busy:
      // 'run'` lets a later fetch drop them. Do not set it if `pki/` has earlier unstored changes without that mark, as
      // a host or a client may have received those.
      const mayDrop = this.isApplying && (local.position().busy === 'run' || !replica.hasUnstored())
      await local.update({ busy: mayDrop ? 'run' : undefined })
    })
  }

  /** Called before each script that runs under the lock. */
  beforeChange(): Promise<void> {
    this.inventory.beforeChange()
    return this.#checkpoint(true)
  }

  /** Ignores errors, as they would hide the run's own error. `finish` stores the state again. */
  async beforeRelease(): Promise<void> {
    if (!this.session.signal.aborted) await this.#checkpoint(false).catch(() => {})
    this.#lockedHosts = []
  }

  /** Stores what the work has changed after its last lock. `isDone`: it has succeeded. */
  async finish(isDone: boolean): Promise<void> {
    const { local, replica } = this.#parts
    if (isDone) this.inventory.afterSuccess()
    const hasApplied = isDone && this.isApplying && this.obstacle === undefined
    const isDue = this.#hasChanged() || (hasApplied && (replica.hasUnstored() || this.#isAnyHostBehind()))
    // With an obstacle nothing is uploaded, so no locks are needed: the checkpoint only reports the obstacle.
    if (isDue)
      await (this.obstacle === undefined
        ? withLocks(this.session, () => this.#checkpoint(true))
        : this.#checkpoint(true))
    if (this.#releaseLocalLock !== undefined) await local.update({ busy: undefined })
    if (this.#lastStored !== undefined) reportStored(this.session.emit, this.#nodes(), replica.held, this.#lastStored)
  }

  /** Lets other runs on this machine use the local copy again. */
  close(): void {
    this.#releaseLocalLock?.()
  }

  /** Queues the calls of `#storeIfDue`, because hosts change in parallel and each change calls this first. */
  #checkpoint(isChanging: boolean): Promise<void> {
    const turn = this.#queue.then(() => this.#storeIfDue(isChanging))
    this.#queue = turn.catch(() => {})
    return turn
  }

  /**
   * Stores a state if this run has changed `pki/` or the inventory. `isChanging` is true if the run has passed its
   * checks and is changing the cluster. Only then does it also store what an earlier run has left unstored, and copy
   * the present state to hosts that lack it.
   */
  async #storeIfDue(isChanging: boolean): Promise<void> {
    const { local, replica } = this.#parts
    const hosts = this.#nodes().filter((name) => this.#lockedHosts.includes(name))
    const hasChanged = this.#hasChanged()
    try {
      if (this.obstacle !== undefined && hasChanged) throw this.obstacle
      // If none of the locked hosts is in the inventory any more, there is nowhere to store the state.
      if (this.obstacle !== undefined || (hosts.length === 0 && this.#lockedHosts.length > 0)) return
      if (hasChanged || (isChanging && this.isApplying && replica.hasUnstored())) await this.#store(hosts)
      else if (isChanging) await replica.spread(hosts)
    } catch (error) {
      if (this.session.signal.aborted) throw error
      // The unstored changes may now reach a host or a client, so clear the mark that lets a later fetch drop them.
      await local.update({ busy: undefined }).catch(() => {})
      this.#throwUnlessRescue(error)
    }
  }

  async #store(hosts: readonly string[]): Promise<void> {
    const { local, replica } = this.#parts
    const { inventory, isLocal } = this.inventory.toStore()
    const state = await replica.store(hosts, inventory)
    this.#lastStored = state
    this.#baseId = state.id
    this.#filesBefore = digestsOf(state.files)
    // Remember that the local file and the stored inventory are now the same.
    if (isLocal) await local.update(agreementRecord(inventory))
    // Everything is stored, so later changes of `pki/` may again be dropped if the run is killed (see `taken`).
    if (this.isApplying) await local.update({ busy: 'run' })
  }

  /** Whether this run has something to store. */
  #hasChanged(): boolean {
    const { local, replica } = this.#parts
    const files = local.files()
    // There is no `pki/` yet.
    if (newestRevision(files.keys()) === 0) return false
    if (this.inventory.isUnstored()) return true
    // Another run on this controller may have stored the change.
    return !isDeepStrictEqual(digestsOf(files), this.#filesBefore) && replica.hasUnstored()
  }

  #nodes(): string[] {
    return this.inventory.cluster.nodes.map(({ name }) => name)
  }

  /** Whether a host that has answered has an older state or none. */
  #isAnyHostBehind(): boolean {
    const { base, held } = this.#parts.replica
    return base !== undefined && this.#nodes().some((name) => held.has(name) && held.get(name) !== base.id)
  }

  /** Runs `work`, unless storing has already proved impossible. A repair continues if it fails. */
  async #attempt(work: () => Promise<unknown>): Promise<void> {
    if (this.obstacle === undefined) await work().catch((error: unknown) => this.#throwUnlessRescue(error))
  }

  #throwUnlessRescue(error: unknown): void {
    if (!this.isRescue || !(error instanceof DeployError) || this.session.signal.aborted) throw error
    this.obstacle = error
    warnOfObstacle(this.session, error)
  }
}
