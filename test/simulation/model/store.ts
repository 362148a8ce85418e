/** The content of a database. Each change makes a new object, so members and copies of a world share it. */
export interface Store {
  /** In the order of their writes. No key is changed or deleted, and none has a lease. */
  readonly keys: readonly string[]
  readonly revision: number
  /** The size of the present values. */
  readonly liveBytes: number
  /** The size of the old values, which a compaction frees. */
  readonly historyBytes: number
  /** The IDs of the members that have raised NOSPACE. */
  readonly alarms: readonly string[]
  readonly auth: Auth
}

/** Roles have no permissions, as only root sends requests. */
export interface Auth {
  readonly isOn: boolean
  readonly revision: number
  readonly users: Readonly<Record<string, { roles: readonly string[]; hash: string }>>
  readonly roles: readonly string[]
}

export const emptyStore: Store = {
  keys: [],
  revision: 1,
  liveBytes: 16_384,
  historyBytes: 0,
  alarms: [],
  auth: { isOn: false, revision: 1, users: {}, roles: [] },
}

/** From this size on, the simulation restores through one member. Real files of 32 MiB would take too long. */
export const largeBytes = 2 ** 20

export function bytesInUse({ liveBytes, historyBytes }: Store): number {
  return liveBytes + historyBytes
}

export function withKey(store: Store, key: string): Store {
  return { ...store, keys: [...store.keys, key], revision: store.revision + 1 }
}
