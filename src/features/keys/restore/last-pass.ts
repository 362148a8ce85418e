import { containersOf, isContainer, isDefaultAccount, placeOf } from '../kubernetes/layout.ts'
import { gainsMark, haveOtherUids, markedObject } from '../kubernetes/stored.ts'
import type { NumberedStep, UndoFile } from './undo-file.ts'
import { writeAgain, type Writing } from './write.ts'

/**
 * Kubernetes empties a namespace or a CRD in passes, and reads the mark only at the beginning of each. So a pass that
 * is under way when a restore cancels the deletion may still delete what the restore writes, though each object only
 * once.
 */
export class LastPass {
  /** The number of keys that were written a second time. */
  repaired = 0
  readonly #tried = new Set<number>()
  readonly #file: UndoFile
  readonly #root: string
  readonly #writing: Writing

  constructor(file: UndoFile, root: string, writing: Writing) {
    this.#file = file
    this.#root = root
    this.#writing = writing
  }

  /** Writes again what such a pass has deleted, among `keys` or all written keys. Returns true if there was any. */
  async repair(keys?: readonly Buffer[]): Promise<boolean> {
    if (keys?.length === 0) return false
    const count = await writeAgain(this.#file, this.#lostSteps(keys), this.#writing)
    this.repaired += count
    return count > 0
  }

  async *#lostSteps(keys: readonly Buffer[] | undefined): AsyncGenerator<NumberedStep> {
    const cancelled = await this.#cancelled()
    if (cancelled.size === 0) return
    const suspects = keys && new Set(keys.map(nameOf))
    const { outcomes } = await this.#file.progress()
    for await (const step of this.#file.steps()) {
      const { index, key, after } = step
      const [revision = 0, place] = [outcomes.get(index), placeOf(this.#root, key)]
      if (revision === 0 || after === undefined || place === undefined || this.#tried.has(index)) continue
      const isInside = containersOf(this.#root, place).some((container) => cancelled.has(nameOf(container)))
      if (!isInside || suspects?.has(nameOf(key)) === false) continue
      const [present] = (await this.#writing.kv.range({ key })).kvs
      const isLost =
        present === undefined ||
        // The kubelet stops a marked Pod for good.
        (gainsMark(after, present.value) && place.resource !== 'pods') ||
        (present.createRevision > revision && isDefaultAccount(place))
      if (!isLost) continue
      this.#tried.add(index)
      yield { ...step, guard: present?.modRevision ?? 0 }
    }
  }

  /** The namespaces and CRDs whose deletion the restore has cancelled, unless a client has deleted them again. */
  async #cancelled(): Promise<Set<string>> {
    const cancelled = new Set<string>()
    for await (const { key, before, after } of this.#file.steps()) {
      const place = placeOf(this.#root, key)
      if (!place || !isContainer(place) || !before || !after || !gainsMark(after, before)) continue
      const [present] = (await this.#writing.kv.range({ key })).kvs
      if (present && !haveOtherUids(after, present.value) && !markedObject(present.value)) cancelled.add(nameOf(key))
    }
    return cancelled
  }
}

function nameOf(key: Buffer): string {
  return key.toString('latin1')
}
