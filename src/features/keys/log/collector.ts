import { isInSet, type KeyEvent } from '#etcd/kv/model.ts'
import { History } from '../kubernetes/actions.ts'
import { objectLocation } from '../kubernetes/layout.ts'
import { heartbeatResources } from '../kubernetes/links.ts'
import type { Selection } from '../selection.ts'
import { changesIn, type KeyChange } from './changes.ts'

/** Keeps what `keys log` needs of the changes of all keys, but no values. */
export class ChangeCollector {
  /** Only those of the selected keys. */
  readonly changes: KeyChange[] = []
  readonly history: History
  /**
   * A substitute for a clock: each revision at which some key was written for the second time since the previous tick.
   */
  readonly ticks: number[] = []
  /** The directories in which keys were deleted. */
  readonly directories = new Set<string>()
  readonly #selection: Selection
  readonly #leased = new Set<string>()
  readonly #sinceTick = new Set<string>()

  constructor(selection: Selection) {
    this.#selection = selection
    this.history = new History(selection.root)
  }

  /** Takes the events in their order. */
  add(events: readonly KeyEvent[]): void {
    // Events of keys that a client writes all the time, or that expire by themselves.
    const heartbeats = new Set<KeyEvent>()
    for (const event of events) {
      const name = event.key.toString('latin1')
      this.history.add(event)
      const isLeased = event.type === 'put' ? event.lease !== 0n : this.#leased.has(name)
      if (isLeased || heartbeatResources.has(objectLocation(this.#selection.root, event.key)?.resource ?? ''))
        heartbeats.add(event)
      if (event.lease === 0n) this.#leased.delete(name)
      else this.#leased.add(name)
      if (event.type === 'delete') {
        if (this.directories.size < 1000) this.directories.add(name.slice(0, name.lastIndexOf('/') + 1))
      } else if (event.version > 1 || isLeased) this.#tick(name, event.modRevision)
    }
    const selected = events.filter(({ key }) => isInSet(this.#selection, key))
    changesIn(selected, (event) => heartbeats.has(event), this.changes)
  }

  #tick(name: string, revision: number): void {
    if (this.#sinceTick.has(name)) {
      this.ticks.push(revision)
      this.#sinceTick.clear()
    }
    this.#sinceTick.add(name)
  }
}
