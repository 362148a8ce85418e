import type { Host, Locked } from '#host/host.ts'
import type { Emit } from './events.ts'
import type { HostReading } from './playbook.ts'

/**
 * Keeps the locks between the parts of an operation, such as its checks, its snapshot and its stages. So no other run
 * can act in between, and a later part needs no command for its locks.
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

  async during<T>(operation: () => Promise<T>): Promise<T> {
    this.#isKeeping = true
    try {
      return await operation()
    } finally {
      await this.end()
    }
  }

  /** Ends the keeping after the last change. What follows, such as a download, may take hours. */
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
      // The next part takes a lost lock again, or reports its host.
      void lock.lost.then(async () => {
        if (this.#idle.get(key)?.lock !== lock) return
        this.#idle.delete(key)
        await lock.release()
      })
    }
    return true
  }

  /** Keeps the last readings of a part's stages, until the next part takes the locks. */
  keepReadings(readings: ReadonlyMap<string, HostReading>): void {
    this.#readings = readings
  }

  /** Returns those that are less than a second old. */
  takeReadings(): Map<string, HostReading> {
    const all = [...this.#readings]
    this.#readings = new Map()
    return new Map(all.filter(([, each]) => each.kind === 'read' && Date.now() - each.endedAtMs < 1000))
  }

  /** Hands the kept locks of these hosts to the next part. */
  async handOut(hosts: readonly Host[]): Promise<Map<Host, Locked>> {
    const kept = new Map<Host, Locked>()
    for (const host of hosts) {
      const idle = this.#idle.get(keyOf(host))
      if (idle !== undefined) kept.set(host, idle.lock)
      this.#idle.delete(keyOf(host))
    }
    // A further host may be the machine of a kept lock, under another name or address.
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

/** Features wrap a host in other objects, so its identity cannot be the key. */
function keyOf({ name, target }: Host): string {
  return `${name} ${target}`
}
