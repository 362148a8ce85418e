import type { Host, Locked } from '#host/host.ts'
import type { Emit } from './events.ts'
import type { HostReading } from './playbook.ts'

/**
 * Keeps the host locks between the parts of an operation, such as its checks, its snapshot and its stages. No other run
 * can then act between two parts, and a later part saves the SSH command that takes the locks.
 */
export class KeptLocks {
  readonly #emit: Emit
  /** The locks that no part uses at the moment. */
  readonly #idle = new Map<string, { host: string; lock: Locked }>()
  #isKeeping = false
  #readings: ReadonlyMap<string, HostReading> = new Map()

  constructor(emit: Emit) {
    this.#emit = emit
  }

  /** Keeps locks while `operation` runs. If calls are nested, only the outermost one releases them. */
  async during<T>(operation: () => Promise<T>): Promise<T> {
    if (this.#isKeeping) return operation()
    this.#isKeeping = true
    try {
      return await operation()
    } finally {
      await this.end()
    }
  }

  /**
   * Releases the locks and stops keeping them. Call it after the last change: later work, such as a download, may take
   * hours.
   */
  async end(): Promise<void> {
    this.#isKeeping = false
    await this.release()
  }

  /** Takes over the locks of a part that has ended. Returns false outside of an operation. */
  keep(locks: ReadonlyMap<Host, Locked>): boolean {
    if (!this.#isKeeping) return false
    for (const [host, lock] of locks) {
      const key = keyOf(host)
      this.#idle.set(key, { host: host.name, lock })
      // If an idle lock is lost, forget it. The next part then takes it again, or reports its host.
      void lock.lost.then(async () => {
        if (this.#idle.get(key)?.lock !== lock) return
        this.#idle.delete(key)
        await lock.release()
      })
    }
    return true
  }

  /** Keeps the readings, which are what a part has last read from each host, so that the next part may reuse them. */
  keepReadings(readings: ReadonlyMap<string, HostReading>): void {
    this.#readings = readings
  }

  /** Returns the kept readings that are less than a second old, and forgets all of them. */
  takeReadings(): Map<string, HostReading> {
    const all = [...this.#readings]
    this.#readings = new Map()
    return new Map(all.filter(([, each]) => each.kind === 'read' && Date.now() - each.endedAtMs < maxReadingAgeMs))
  }

  /** Hands the kept locks of these hosts to the next part. */
  async handOut(hosts: readonly Host[]): Promise<Map<Host, Locked>> {
    const kept = new Map<Host, Locked>()
    for (const host of hosts) {
      const idle = this.#idle.get(keyOf(host))
      if (idle !== undefined) kept.set(host, idle.lock)
      this.#idle.delete(keyOf(host))
    }
    // A host without a kept lock may be an already locked machine under another name or address. Release the other idle
    // locks, so that this run does not block itself.
    if (kept.size < hosts.length) await this.release()
    return kept
  }

  async release(): Promise<void> {
    const idle = [...this.#idle.values()]
    this.#idle.clear()
    await Promise.allSettled(idle.map(({ lock }) => lock.release()))
    if (idle.length > 0) this.#emit({ type: 'lock-released', hosts: idle.map(({ host }) => host) })
  }
}

const maxReadingAgeMs = 1000

/** Features wrap a host in other objects, so its identity cannot be the key. */
function keyOf({ name, target }: Host): string {
  return `${name} ${target}`
}
