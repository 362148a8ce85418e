import { quorumOf } from '#etcd/quorum.ts'
import { byFrequency, ofMajority } from '../takeback/majority.ts'

/** Chooses the values of the inventory that apply to all hosts, so that one host cannot set them for the others. */
export class Agreement {
  /** The inventory keys that were left out because too few hosts agree. */
  readonly disputed = new Set<string>()
  readonly #members: number

  constructor(members: number) {
    this.#members = members
  }

  /** Returns the value of a majority of the hosts that were read. `values` has one value for each of them. */
  ofMost<T>(key: string, values: readonly T[]): T | undefined {
    const boxed = values.map((value) => ({ value }))
    const common = ofMajority(boxed, values.length)
    if (common === undefined) this.disputed.add(key)
    return common?.value
  }

  /**
   * Returns a value only if all hosts that were read agree, and they are a majority of the members. For values that run
   * as code on every host.
   */
  ofAll<T>(key: string, values: readonly (T | undefined)[]): T | undefined {
    if (values.every((value) => value === undefined)) return undefined
    if (byFrequency(values).length === 1 && values.length >= quorumOf(this.#members)) return values[0]
    this.disputed.add(key)
    return undefined
  }
}

/** Leaves out the keys that are undefined or have their default. Returns undefined if none is left. */
export function withoutDefaults(
  values: object,
  defaults: Readonly<Record<string, unknown>> = {},
): Record<string, unknown> | undefined {
  const entries = Object.entries(values).filter(([key, value]) => value !== undefined && value !== defaults[key])
  return entries.length === 0 ? undefined : Object.fromEntries(entries)
}
