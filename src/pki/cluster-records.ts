import { replacementProof } from './replacement-proof.ts'
import {
  formerMembers,
  withAbandoned,
  withClosed,
  withFormerMembers,
  withBootstrap,
  withRemovedHost,
  withRecordedMembers,
  withoutFormerMembers,
  withoutRemovedHost,
  type AnnouncedPause,
  type FormerMember,
  type RecordedBootstrap,
  type RemovedHost,
  type RecordedMember,
  type State,
} from './state.ts'

/** Stores the state that `change` returns in `pki/`. If it returns undefined, nothing is written. */
type ChangeState = (change: (state: State) => State | undefined) => Promise<void>

/**
 * What the controller remembers of the cluster itself: whether it was bootstrapped or removed, its members, and etcd's
 * revision. These records are stored in `pki/`, so that every copy of the certificates has them too.
 */
export class ClusterRecords {
  readonly #state: () => State
  readonly #changeState: ChangeState

  constructor(state: () => State, changeState: ChangeState) {
    this.#state = state
    this.#changeState = changeState
  }

  /**
   * The bootstrap of the current cluster. Undefined before the first one and after `down`; only then does `pki/` allow
   * a bootstrap.
   */
  get formed(): RecordedBootstrap | undefined {
    return this.#state().formed
  }

  /** Earlier clusters, which `down` or a restore has removed. */
  get closed(): readonly (RecordedBootstrap & { closedAt: string })[] {
    return this.#state().closed
  }

  /** Members of removed clusters that may still run. */
  get ended(): readonly FormerMember[] {
    return formerMembers(this.#state())
  }

  /** The proofs that keep the members of removed clusters from starting again, the newest first. */
  get replacementProofs(): readonly string[] {
    const { closed, replacementProofs = [] } = this.#state()
    const withMembers = closed.filter(({ members = [] }) => members.length > 0)
    return [...withMembers.map(({ token }) => replacementProof(token)).toReversed(), ...replacementProofs]
  }

  /** Removed members whose hosts still need a cleanup. */
  get left(): readonly RemovedHost[] {
    return this.#state().left ?? []
  }

  /** Serial numbers of certificates whose keys a removed member's host may still have. */
  get leftBehind(): readonly string[] {
    return this.#state().leftBehind ?? []
  }

  /** The highest revision of etcd that was recorded. */
  get etcdRevision(): number {
    return this.#state().etcdRevision ?? 0
  }

  /** The last pause of an operation whose instructions were printed for the user. */
  get pause(): AnnouncedPause | undefined {
    return this.#state().pause
  }

  /** The times of all takebacks. A takeback rebuilds a lost `pki/` from the files on the hosts. */
  get takenBack(): readonly string[] {
    return this.#state().takenBack ?? []
  }

  /** Whether a takeback has rebuilt `pki/`, but the hosts may still lack its files. */
  get isTakingBack(): boolean {
    return this.#state().isTakingBack === true
  }

  async endTakeback(): Promise<void> {
    // Removes the mark `isTakingBack`. If there is none, nothing is written.
    await this.#changeState(({ isTakingBack, ...state }) => isTakingBack && state)
  }

  /** Sets `pause`, together with the generations of the CA that are trusted now. */
  async rememberPause(pause: Omit<AnnouncedPause, 'trusted'>): Promise<void> {
    await this.#changeState((state) => ({ ...state, pause: { ...pause, trusted: state.ca.trusted } }))
  }

  async rememberFormed(bootstrap: { clusterId: string; token: string; formedAt: Date }): Promise<void> {
    const { clusterId, token, formedAt } = bootstrap
    await this.#changeState((state) => withBootstrap(state, { clusterId, token, formedAt: formedAt.toISOString() }))
  }

  /** Adds a host to `left`. */
  async rememberLeft(cleanup: RemovedHost): Promise<void> {
    await this.#changeState((state) => withRemovedHost(state, cleanup))
  }

  /** Adds serial numbers to `leftBehind`. When it writes, it also drops those that are revoked by now. */
  async rememberLeftBehind(serials: readonly string[]): Promise<void> {
    await this.#changeState((state) => {
      const isUnrevoked = (serial: string): boolean => state.revoked.every((each) => each.serial !== serial)
      const added = serials.filter((serial) => isUnrevoked(serial) && !this.leftBehind.includes(serial))
      const leftBehind = [...new Set([...this.leftBehind.filter(isUnrevoked), ...added])]
      return added.length === 0 ? undefined : { ...state, leftBehind }
    })
  }

  /** Removes the host with this address from `left`. */
  async forgetLeft(address: string): Promise<void> {
    await this.#changeState((state) => withoutRemovedHost(state, address))
  }

  /** Records the members of the current cluster. */
  async recordMembers(members: readonly RecordedMember[]): Promise<void> {
    await this.#changeState((state) => withRecordedMembers(state, members))
  }

  /**
   * Records that `down` has removed the cluster. The CA stays, and a new bootstrap is allowed. `running` has the
   * members that may still run.
   */
  async close(closedAt: Date, running?: readonly RecordedMember[]): Promise<void> {
    await this.#changeState((state) => withClosed(state, closedAt.toISOString(), running))
  }

  /** Remembers the hosts of an ended cluster that were lost after its end, before they were cleaned up. */
  async rememberLost(clusterId: string, members: readonly RecordedMember[]): Promise<void> {
    await this.#changeState((state) => withFormerMembers(state, clusterId, members))
  }

  /** Adds a cluster that a restore has given up to `closed`. Its `members` are those that may still run. */
  async abandon(cluster: Omit<RecordedBootstrap, 'formedAt'>, now: Date): Promise<void> {
    const time = now.toISOString()
    await this.#changeState((state) => withAbandoned(state, { ...cluster, formedAt: time, closedAt: time }))
  }

  /** Keeps the proofs that the hosts show, before the hosts lose their certificates. */
  async rememberReplacementProofs(proofs: readonly string[]): Promise<void> {
    await this.#changeState((state) => {
      const added = new Set(proofs).difference(new Set(this.replacementProofs))
      if (added.size === 0) return undefined
      return { ...state, replacementProofs: [...added, ...(state.replacementProofs ?? [])] }
    })
  }

  async rememberEtcdRevision(etcdRevision: number): Promise<void> {
    await this.#changeState((state) => (etcdRevision > this.etcdRevision ? { ...state, etcdRevision } : undefined))
  }

  /** Removes members from `ended`, once they were seen stopped. */
  async forgetEnded(isGone: (member: RecordedMember) => boolean): Promise<void> {
    await this.#changeState((state) => withoutFormerMembers(state, isGone))
  }
}
