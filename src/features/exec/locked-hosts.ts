import { combineErrors } from '#base/errors.ts'
import type { EtcdChange } from '#desired/state.ts'
import { takeLocks, type Locks } from '#engine/locks.ts'
import type { NodeName } from '#inventory/model.ts'
import { contextOf, type Session } from '#session/session.ts'
import { applyWave } from '#session/stages/apply.ts'

/**
 * Holds a separate lock on each host. A host loses its lock in a reboot, while the other locks keep other controllers
 * out.
 */
export class LockedHosts {
  /** The session, with a signal that also aborts if a lock is lost unexpectedly. */
  readonly session: Session
  readonly #held = new Map<NodeName, Locks>()
  readonly #lost = new AbortController()
  #rebooting: NodeName | undefined
  #waves = 0

  private constructor(session: Session) {
    this.session = { ...session, signal: AbortSignal.any([session.signal, this.#lost.signal]) }
  }

  /** Locks all connected hosts, runs `work`, and releases the locks. */
  static async during<T>(session: Session, work: (hosts: LockedHosts) => Promise<T>): Promise<T> {
    const locked = new LockedHosts(session)
    const hosts = [...session.connections].flatMap(([name, { kind }]) => (kind === 'connected' ? [name] : []))
    try {
      // Lock in a fixed order, so that one of two competing controllers gets all locks.
      for (const name of hosts.toSorted()) await locked.#take(name)
      session.emit({ type: 'lock-taken', hosts })
      return await work(locked)
    } finally {
      await Promise.all([...locked.#held.values()].map((locks) => locks.release()))
      if (locked.#held.size > 0) session.emit({ type: 'lock-released', hosts: [...locked.#held.keys()] })
    }
  }

  /** Applies a batch of changes, and throws if one of them fails. */
  async apply(wave: EtcdChange[]): Promise<void> {
    this.session.signal.throwIfAborted()
    const failures = await applyWave(this.session, wave, ++this.#waves)
    if (failures.length > 0) throw combineErrors(failures, `${failures.length} hosts failed`)
  }

  /**
   * Runs `reboot`, during which this host may lose its lock, and locks it again. `reboot` must reconnect the session.
   */
  async across(name: NodeName, reboot: () => Promise<void>): Promise<void> {
    this.#rebooting = name
    await reboot()
    await this.#held.get(name)?.release()
    this.#rebooting = undefined
    await this.#take(name)
    this.session.emit({ type: 'lock-taken', hosts: [name] })
  }

  async #take(name: NodeName): Promise<void> {
    const { connections, fence } = this.session
    const only = new Map([...connections].filter(([each]) => each === name))
    // The callers emit the event `lock-taken` themselves, and nothing needs to be read from the host here.
    const locks = await takeLocks(only, fence, { ...contextOf(this.session), emit: () => {}, probes: () => [] })
    this.#held.set(name, locks)
    locks.lost.addEventListener('abort', () => {
      if (this.#rebooting !== name) this.#lost.abort(locks.lost.reason)
    })
  }
}
