import { randomBytes } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'

import { DeployError, refusedError } from '#base/errors.ts'
import { digestsOf, newestRevision, type Files } from '../files.ts'
import type { StateKey } from '../format/keyring.ts'
import type { Manifest, Opened } from '../format/stored.ts'
import type { Vault } from '../format/vault.ts'
import { entryOf, entryText, headsOf, includes, shortId, successorOf, type Entry, type Lineage } from '../history.ts'
import type { AppliedInventory } from '../inventory.ts'
import type { LocalCopy } from '../local/copy.ts'
import { forkError, type Branch } from './fork.ts'
import { isBehind, reconcile } from './reconcile.ts'
import { refuseLocked, survey, wrongPassphrase, type Holdings, type Shelves, type Survey } from './survey.ts'

export interface ReplicaOptions {
  cluster: string
  /** The number of nodes. */
  size: number
  local: LocalCopy
  shelves: Shelves
  vault: Vault
  /** Who stores, and with which command. */
  author: Pick<Entry, 'by' | 'command'>
  warn(host: string, message: string): void
  signal: AbortSignal
}

export interface Fetched {
  state: Opened
  /** The previous directory of `pki/`, if it had something that the new one lacks. */
  aside: string | undefined
}

/** The parts of a new state. */
export interface Draft {
  files: Files
  inventory: AppliedInventory
  key: StateKey
  /** The first one is the parent. */
  replaces: readonly Lineage[]
  /** The passphrase opens none of those states. */
  isUnread?: boolean
}

/** Keeps a controller's files and the states on the hosts in sync. To store, the caller must hold the hosts' locks. */
export class Replica {
  readonly held: Holdings = new Map()
  readonly #options: ReplicaOptions
  #key: Promise<StateKey> | undefined

  constructor(options: ReplicaOptions) {
    this.#options = options
  }

  get base(): Manifest | undefined {
    return this.#options.local.position().base
  }

  /** Whether a host with this state has nothing new. */
  knows(id: string | undefined, base = this.base): boolean {
    return id === undefined || (base !== undefined && includes(base, id))
  }

  /** Whether there is a `pki/`, and the files differ from the state that was fetched or stored last. */
  hasUnstored(): boolean {
    const { local } = this.#options
    const files = local.files()
    return newestRevision(files.keys()) > 0 && !isDeepStrictEqual(digestsOf(files), local.position().base?.digests)
  }

  lacksFiles(): boolean {
    const { local } = this.#options
    const { base } = local.position()
    return base !== undefined && isBehind(local.files(), base.digests)
  }

  /** Installs the newest state in `held` and `more`. Throws at a fork. An up-to-date controller decrypts nothing. */
  async fetch(more: readonly Opened[] = []): Promise<Fetched | undefined> {
    const { local, signal } = this.#options
    const opened = [...more, ...(await this.#checkedSurvey(more))]
    if (this.#newer(opened).length === 0 && !this.lacksFiles()) return undefined
    const endTurn = await local.takeTurn(signal)
    try {
      const branches = this.branches(opened)
      if (branches.length > 1) throw forkError(branches, this.held)
      const [newer] = this.#newer(opened)
      const { base } = local.position()
      const state = newer ?? (base !== undefined && this.lacksFiles() ? await this.#openBase(base) : undefined)
      if (state === undefined) return undefined
      const reconciled = this.#reconciled(state)
      if (reconciled === 'fork') throw forkError(branches, this.held)
      return { state, aside: await this.install(state, reconciled.files, reconciled.dropsLocal) }
    } finally {
      endTurn()
    }
  }

  /** Refuses if a host in `held` has got a newer state since `fetch`: this run has decided with outdated files. */
  async refuseNewer(): Promise<void> {
    const [newer] = this.#newer(await this.#checkedSurvey([]))
    if (newer !== undefined) throw stateChanged(entryText(newer))
  }

  /** Returns the states that nothing has replaced. The local files count, unless one newer state includes them. */
  branches(opened: readonly Opened[]): Branch[] {
    const { base } = this
    const newer = this.#newer(opened)
    const files = this.#options.local.files()
    const isReplaced =
      (base === undefined || !headsOf([base, ...newer]).includes(base)) &&
      (newestRevision(files.keys()) === 0 || newer.some((state) => this.#withLocal(state) !== undefined))
    return [
      ...(isReplaced ? [] : [{ name: 'local', state: base, files, hasUnstored: this.hasUnstored() }]),
      ...newer.map((state) => ({
        name: shortId(state),
        state,
        files: this.#withLocal(state) ?? state.files,
        hasUnstored: false,
      })),
    ]
  }

  survey(more: readonly Lineage[] = []): Promise<Survey> {
    const { base } = this
    return survey(this.#options, this.held, base === undefined ? more : [base, ...more])
  }

  /** Proves the passphrase with the base, so that a typing error cannot become the passphrase of the next state. */
  key(): Promise<StateKey> {
    const { base } = this
    this.#key ??= base === undefined ? this.#options.vault.newKey() : this.#openBase(base).then(({ key }) => key)
    return this.#key
  }

  /** Stores the local files as a new state on these hosts. */
  async store(hosts: readonly string[], inventory: AppliedInventory, key?: StateKey): Promise<Opened> {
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
  async publish(hosts: readonly string[], { files, inventory, key, replaces, isUnread }: Draft): Promise<Opened> {
    const { cluster, local, vault, author } = this.#options
    const { attempts = [] } = local.position()
    const identity = replaces[0]?.identity ?? randomBytes(16).toString('hex')
    const lineage = { identity, parent: replaces[0]?.id ?? null, ...successorOf([...replaces, ...attempts]) }
    const state = await vault.seal(
      { cluster, ...author, at: new Date().toISOString(), ...lineage, inventory },
      files,
      key,
    )
    await local.update({ attempts: [...attempts, entryOf(state)] })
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
  async install(state: Opened, files: Files, keepsOld: boolean): Promise<string | undefined> {
    const { local } = this.#options
    // Files marked with `busy: 'fetch'` are dropped after a crash, so set it only if they include no local revisions.
    if (newestRevision(files.keys()) === newestRevision(state.files.keys())) await local.update({ busy: 'fetch' })
    const aside = await local.install(files, { keepsOld })
    await local.setBase(state, { busy: undefined })
    this.#key = Promise.resolve(state.key)
    return aside
  }

  async #checkedSurvey(more: readonly Lineage[]): Promise<Opened[]> {
    const found = await this.survey(more)
    const { size, warn } = this.#options
    refuseLocked(found, this.held, size)
    for (const host of found.locked) warn(host, 'its copy of the shared state has another passphrase, and is ignored')
    for (const host of found.damaged) warn(host, 'its copy of the shared state is damaged or forged, and is ignored')
    for (const host of found.foreign)
      warn(host, 'its shared state is of another cluster with this name, and is ignored')
    return found.opened
  }

  #newer(opened: readonly Opened[]): Opened[] {
    const { base } = this
    const heads = headsOf<Lineage>(base === undefined ? opened : [...opened, base])
    return headsOf(opened).filter((state) => state.id !== base?.id && heads.some(({ id }) => id === state.id))
  }

  /** The files of a state with the local changes. Undefined if the local files are another branch. */
  #withLocal(state: Opened): Files | undefined {
    const { base } = this
    const reconciled = base === undefined || headsOf([base, state]).length === 1 ? this.#reconciled(state) : 'fork'
    return reconciled === 'fork' ? undefined : reconciled.files
  }

  #reconciled({ id, files: remote }: Opened): ReturnType<typeof reconcile> {
    const { local } = this.#options
    const { base, busy } = local.position()
    const isAbandoned = busy !== undefined && id !== base?.id
    return reconcile({ local: local.files(), base: base?.digests, remote, isAbandoned })
  }

  async #openBase(base: Entry): Promise<Opened> {
    const { local, vault } = this.#options
    const state = await vault.open(local.sealed(base))
    if (state === 'locked') throw wrongPassphrase(`in ${local.folder}`)
    if (state !== 'damaged') return state
    throw refusedError({
      message: `the copy of the shared state in ${local.folder} is damaged`,
      next: 'delete the file *.age there, then run the same command again',
    })
  }

  /** A file that is no ancestor of the state may be the only copy of a newer one, so the host keeps it. */
  async #upload(
    hosts: readonly string[],
    state: Manifest & Pick<Opened, 'sealed'>,
    isUnread = false,
  ): Promise<Failure[]> {
    const { shelves, signal } = this.#options
    const failures = await Promise.all(
      hosts.map(async (host): Promise<Failure[]> => {
        try {
          const held = this.held.get(host)
          await shelves.upload(host, state.sealed, held, isUnread || !this.knows(held, state))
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
