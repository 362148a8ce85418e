/**
 * A map from small whole numbers, such as the IDs of keys, to whole numbers from 0. It takes one element of a typed
 * array for each entry, where a `Map` takes about 50 bytes.
 */
export class NumberMap {
  /** An element is the value plus 1, or 0 if there is none. A page is only as wide as its values need. */
  readonly #pages: (Uint8Array | Uint32Array | Float64Array | undefined)[] = []
  #size = 0

  get size(): number {
    return this.#size
  }

  get(id: number): number | undefined {
    const element = this.#pages[Math.floor(id / pageLength)]?.[id % pageLength] ?? 0
    return element === 0 ? undefined : element - 1
  }

  has(id: number): boolean {
    return this.get(id) !== undefined
  }

  set(id: number, value: number): void {
    const [number, at, element] = [Math.floor(id / pageLength), id % pageLength, value + 1]
    const page = (this.#pages[number] ??= new Uint8Array(pageLength))
    if (page[at] === 0) this.#size++
    page[at] = element
    if (page[at] === element) return
    const wider = element < 2 ** 32 ? new Uint32Array(page) : new Float64Array(page)
    wider[at] = element
    this.#pages[number] = wider
  }

  delete(id: number): void {
    const page = this.#pages[Math.floor(id / pageLength)]
    if (page === undefined || page[id % pageLength] === 0) return
    page[id % pageLength] = 0
    this.#size--
  }

  /** In ascending order. */
  *keys(): Generator<number, undefined> {
    for (const [number, page] of this.#pages.entries())
      if (page !== undefined) for (let at = 0; at < pageLength; at++) if (page[at] !== 0) yield number * pageLength + at
  }

  *values(): Generator<number> {
    for (const id of this.keys()) yield this.get(id) ?? 0
  }
}

const pageLength = 4096
