import { randomBytes } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'

import { DeployError, refusedError } from '#base/errors.ts'
import { digestsOf, newestRevision, type StateFiles } from '../files.ts'
import type { StateKey } from '../format/keyring.ts'
import type { Manifest, OpenedState } from '../format/stored.ts'
import type { Vault } from '../format/vault.ts'
import {
  toStateEntry,
  entryText,
  headsOf,
  isOrDescendsFrom,
  shortId,
  successorOf,
  type StateEntry,
  type Lineage,
} from '../history.ts'
import type { AppliedInventory } from '../inventory.ts'
import type { LocalCopy } from '../local/copy.ts'
import { forkError, type Branch } from './fork.ts'
import { isBehind, reconcile } from './reconcile.ts'
import {
  refuseLocked,
  survey,
  wrongStatePassphrase,
  type StateIdsByHost,
  type StateFileTransfer,
  type StateSurvey,
} from './survey.ts'

export interface ReplicaOptions {
  cluster: string
  /** The number of nodes. */
  size: number
  local: LocalCopy
  /** Downloads and uploads the file of the state on each host. */
  shelves: StateFileTransfer
  /** Encrypts and decrypts states. */
  vault: Vault
  /** Who stores, and with which command. */
  author: Pick<StateEntry, 'by' | 'command'>
  warn(host: string, message: string): void
  signal: AbortSignal
}

/** A state from the hosts that has replaced the local files. */
export interface Fetched {
  state: OpenedState
  /** The previous directory of `pki/`, if it had something that the new one lacks. */
  aside: string | undefined
}

/** The parts of a new state. */
export interface Draft {
  files: StateFiles
  inventory: AppliedInventory
  key: StateKey
  /** The states that the new one replaces. The first one is its parent. */
  replaces: readonly Lineage[]
  /** Set if the passphrase opens none of the replaced states. The hosts then keep those files under another name. */
  isUnread?: boolean
}

/**
 * Keeps the files of a controller (this machine) in sync with the shared state, the encrypted copy of `pki/` and the
 * inventory on each host. Each version of it is a state. Like Git commits, states have IDs and ancestors, and can fork.
 * The base is the state on which the local files build. To store a state, the caller must hold the hosts' locks.
 */
export class Replica {
  /** The ID of the state on each host that has answered. */
  readonly held: StateIdsByHost = new Map()
  readonly #options: ReplicaOptions
  #key: Promise<StateKey> | undefined

  constructor(options: ReplicaOptions) {
    this.#options = options
  }

  /** The state that this controller has fetched or stored last. */
  get base(): Manifest | undefined {
    return this.#options.local.position().base
  }

  /** Whether a host with this ID has nothing new: it has the base state, an ancestor of it, or no state at all. */
  knows(id: string | undefined, base = this.base): boolean {
    return id === undefined || (base !== undefined && isOrDescendsFrom(base, id))
  }

  /** Whether there is a `pki/`, and the files differ from the state that was fetched or stored last. */
  hasUnstored(): boolean {
    const { local } = this.#options
    const files = local.files()
    return newestRevision(files.keys()) > 0 && !isDeepStrictEqual(digestsOf(files), local.position().base?.digests)
  }

  /** Whether the local `pki/` has lost files of the base state, or was replaced by an older copy. */
  lacksFiles(): boolean {
    const { local } = this.#options
    const { base } = local.position()
    return base !== undefined && isBehind(local.files(), base.digests)
  }

  /**
   * Installs the newest state among those on the hosts and those that the caller has decrypted (`alreadyOpened`).
   * Throws at a fork. An up-to-date controller decrypts nothing, and gets undefined.
   */
  async fetch(alreadyOpened: readonly OpenedState[] = []): Promise<Fetched | undefined> {
    const { local, signal } = this.#options
    const opened = [...alreadyOpened, ...(await this.#checkedSurvey(alreadyOpened))]
    if (this.#newer(opened).length === 0 && !this.lacksFiles()) return undefined
    // Keep other processes on this machine from replacing `pki/` meanwhile.
    const releaseLock = await local.takeTurn(signal)
    try {
      const branches = this.branches(opened)
      if (branches.length > 1) throw forkError(branches, this.held)
      const [newer] = this.#newer(opened)
      const { base } = local.position()
      // Without a newer state, install the base again if its files are missing.
      const state = newer ?? (base !== undefined && this.lacksFiles() ? await this.#openBase(base) : undefined)
      if (state === undefined) return undefined
      const reconciled = this.#reconciled(state)
      if (reconciled === 'fork') throw forkError(branches, this.held)
      return { state, aside: await this.install(state, reconciled.files, reconciled.dropsLocal) }
    } finally {
      releaseLock()
    }
  }

  /** Refuses if a host in `held` has got a newer state since `fetch`: this run has decided with outdated files. */
  async refuseNewer(): Promise<void> {
    const [newer] = this.#newer(await this.#checkedSurvey([]))
    if (newer !== undefined) throw stateChanged(entryText(newer))
  }

  /** Returns the branches: the states that no other one has replaced, and the local files. More than one is a fork. */
  branches(opened: readonly OpenedState[]): Branch[] {
    const { base } = this
    const newer = this.#newer(opened)
    const files = this.#options.local.files()
    // The local files are no branch of their own if a newer state descends from their base, and they are either missing
    // or can be merged into a newer state.
    const isLocalSuperseded =
      (base === undefined || !headsOf([base, ...newer]).includes(base)) &&
      (newestRevision(files.keys()) === 0 || newer.some((state) => this.#withLocal(state) !== undefined))
    return [
      ...(isLocalSuperseded ? [] : [{ name: 'local', state: base, files, hasUnstored: this.hasUnstored() }]),
      ...newer.map((state) => ({
        name: shortId(state),
        state,
        files: this.#withLocal(state) ?? state.files,
        hasUnstored: false,
      })),
    ]
  }

  /** Downloads and decrypts the hosts' states, except the base, the `known` ones, and their ancestors. */
  survey(known: readonly Lineage[] = []): Promise<StateSurvey> {
    const { base } = this
    return survey(this.#options, this.held, base === undefined ? known : [base, ...known])
  }

  /**
   * The key for the next state. The passphrase must first open the base state, so that a typing error cannot become the
   * new passphrase.
   */
  key(): Promise<StateKey> {
    const { base } = this
    this.#key ??= base === undefined ? this.#options.vault.newKey() : this.#openBase(base).then(({ key }) => key)
    return this.#key
  }

  /** Stores the local files as a new state on these hosts. */
  async store(hosts: readonly string[], inventory: AppliedInventory, key?: StateKey): Promise<OpenedState> {
    const { local } = this.#options
    if (this.lacksFiles()) throw stateChanged('files of the last state are missing in pki/')
    const { base } = this
    const draft = { files: local.files(), inventory, key: key ?? (await this.key()), replaces: base ? [base] : [] }
    const state = await this.publish(hosts, draft)
    await local.setBase(state)
    return state
  }

  /**
   * Writes a new state to the hosts. One host is enough, because every controller that reaches it fetches the state and
   * copies it to the other hosts.
   */
  async publish(hosts: readonly string[], { files, inventory, key, replaces, isUnread }: Draft): Promise<OpenedState> {
    const { cluster, local, vault, author } = this.#options
    const { attempts = [] } = local.position()
    const identity = replaces[0]?.identity ?? randomBytes(16).toString('hex')
    const lineage = { identity, parent: replaces[0]?.id ?? null, ...successorOf([...replaces, ...attempts]) }
    const state = await vault.seal(
      { cluster, ...author, at: new Date().toISOString(), ...lineage, inventory },
      files,
      key,
    )
    // Record the attempt first: if this run is killed, a host may have the state, and the next one must descend from
    // it.
    await local.update({ attempts: [...attempts, toStateEntry(state)] })
    const failures = await this.#upload(hosts, state, isUnread)
    if (failures.length === hosts.length)
      throw new DeployError({
        code: 'state-not-stored',
        message: 'the shared state could not be stored on any host',
        answered: failures.map(({ host, reason }) => `${host}: ${reason}`).join('\n') || 'no host is reachable',
        next: 'fix the cause, then run the same command again',
      })
    this.#key = Promise.resolve(key)
    this.#warnOf(failures)
    return state
  }

  /** Copies the base to those of these hosts that have an older state or none. This needs no passphrase. */
  async spread(hosts: readonly string[]): Promise<void> {
    const { base } = this
    const behind = hosts.filter((host) => this.held.get(host) !== base?.id)
    if (base === undefined || behind.length === 0) return
    this.#warnOf(await this.#upload(behind, { ...base, sealed: this.#options.local.sealed(base) }))
  }

  /** Makes the state the base, with these local files. With `keepsOld`, returns the previous directory's new path. */
  async install(state: OpenedState, files: StateFiles, keepsOld: boolean): Promise<string | undefined> {
    const { local } = this.#options
    // After a crash, `busy` lets the next fetch discard the local files. So do not set it if they have a newer revision
    // of `pki/` than the state, as that change would be lost.
    if (newestRevision(files.keys()) === newestRevision(state.files.keys())) await local.update({ busy: 'fetch' })
    const asideFolder = await local.install(files, { keepsOld })
    await local.setBase(state, { busy: undefined })
    this.#key = Promise.resolve(state.key)
    return asideFolder
  }

  /** Like `survey`, but throws at a wrong passphrase, and warns of each host whose state is ignored. */
  async #checkedSurvey(known: readonly Lineage[]): Promise<OpenedState[]> {
    const surveyed = await this.survey(known)
    const { size, warn } = this.#options
    refuseLocked(surveyed, this.held, size)
    for (const host of surveyed.locked)
      warn(host, 'its copy of the shared state has another passphrase, and is ignored')
    for (const host of surveyed.damaged) warn(host, 'its copy of the shared state is damaged or forged, and is ignored')
    for (const host of surveyed.foreign)
      warn(host, 'its shared state is of another cluster with this name, and is ignored')
    return surveyed.opened
  }

  /** Returns those of the states that neither the base nor another of them has replaced. */
  #newer(opened: readonly OpenedState[]): OpenedState[] {
    const { base } = this
    const heads = headsOf<Lineage>(base === undefined ? opened : [...opened, base])
    return headsOf(opened).filter((state) => state.id !== base?.id && heads.some(({ id }) => id === state.id))
  }

  /** The files of a state with the local changes. Undefined if the local files are another branch. */
  #withLocal(state: OpenedState): StateFiles | undefined {
    const { base } = this
    const reconciled = base === undefined || headsOf([base, state]).length === 1 ? this.#reconciled(state) : 'fork'
    return reconciled === 'fork' ? undefined : reconciled.files
  }

  /** Merges the local changes since the base into the files of this state. Returns 'fork' if that is impossible. */
  #reconciled({ id, files: remote }: OpenedState): ReturnType<typeof reconcile> {
    const { local } = this.#options
    const { base, busy } = local.position()
    // `busy` is left over from a run or a fetch that was killed.
    const isAbandoned = busy !== undefined && id !== base?.id
    return reconcile({ local: local.files(), base: base?.digests, remote, isAbandoned })
  }

  async #openBase(base: StateEntry): Promise<OpenedState> {
    const { local, vault } = this.#options
    const state = await vault.open(local.sealed(base))
    if (state === 'locked') throw wrongStatePassphrase(`in ${local.folder}`)
    if (state !== 'damaged') return state
    throw refusedError({
      message: `the copy of the shared state in ${local.folder} is damaged`,
      next: 'delete the file *.age there, then run the same command again',
    })
  }

  /**
   * Uploads the state, and returns the failures. A host keeps its old file if that is no ancestor of the state, as it
   * may be the only copy of a newer one.
   */
  async #upload(
    hosts: readonly string[],
    state: Manifest & Pick<OpenedState, 'sealed'>,
    isUnread = false,
  ): Promise<Failure[]> {
    const { shelves, signal } = this.#options
    const failures = await Promise.all(
      hosts.map(async (host): Promise<Failure[]> => {
        try {
          const heldId = this.held.get(host)
          await shelves.upload(host, state.sealed, heldId, isUnread || !this.knows(heldId, state))
          this.held.set(host, state.id)
          return []
        } catch (error) {
          if (signal.aborted || !(error instanceof DeployError)) throw error
          return [{ host, reason: error.answered ?? error.message }]
        }
      }),
    )
    return failures.flat()
  }

  #warnOf(failures: readonly Failure[]): void {
    for (const { host, reason } of failures) this.#options.warn(host, `could not store the shared state: ${reason}`)
  }
}

interface Failure {
  host: string
  reason: string
}

export function stateChanged(answered: string): DeployError {
  return refusedError({
    code: 'state-changed',
    message: 'the shared state has changed since this run began',
    answered,
    next: 'run the same command again; it fetches the new state',
  })
}
