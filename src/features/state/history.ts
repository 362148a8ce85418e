/** One state in a history. */
export interface Entry {
  /** The SHA-256 of the encrypted file. So a host reveals which state it has, and nothing else about it. */
  id: string
  serial: number
  /** `user@machine` */
  by: string
  /** RFC 3339. */
  at: string
  command: string
}

/** A state with its ancestors, ordered by serial. After a resolved fork, they include both branches. */
export interface Lineage extends Entry {
  history: readonly Entry[]
  /** Random, and the same in all states of one cluster, whatever its name. States of etcd-deploy 1.0.0 have none. */
  identity?: string
}

/**
 * Limits the number of ancestors that a state lists, and thereby its size. A state that has the same identity and is
 * older than all listed ancestors counts as an ancestor too.
 */
export const longestHistory = 1000

/** Whether the state has this ID, or an ancestor with it. */
export function includes({ id, history }: Lineage, other: string): boolean {
  return id === other || history.some((each) => each.id === other)
}

/** Names and passphrases can be reused, so only the identity or a state in both histories proves the same cluster. */
export function isSameCluster(one: Lineage, other: Lineage): boolean {
  if (hasSameIdentity(one, other)) return true
  const ids = new Set([one, ...one.history].map(({ id }) => id))
  return [other, ...other.history].some(({ id }) => ids.has(id))
}

/** Returns the states that no other one has replaced, the highest serial first. More than one is a fork. */
export function headsOf<T extends Lineage>(states: readonly T[]): T[] {
  const distinct = [...new Map(states.map((state) => [state.id, state])).values()]
  return distinct
    .filter((state) => !distinct.some((other) => other !== state && replaces(other, state)))
    .toSorted((one, other) => other.serial - one.serial || one.id.localeCompare(other.id))
}

/** Returns the serial and the history of a state that replaces all of these. */
export function successorOf(parents: readonly (Entry | Lineage)[]): Pick<Lineage, 'serial' | 'history'> {
  const all = parents.flatMap((parent) => [...('history' in parent ? parent.history : []), entryOf(parent)])
  const history = [...new Map(all.map((entry) => [entry.id, entry])).values()].toSorted((a, b) => a.serial - b.serial)
  return { serial: (history.at(-1)?.serial ?? 0) + 1, history: history.slice(-longestHistory) }
}

export function entryOf({ id, serial, by, at, command }: Entry): Entry {
  return { id, serial, by, at, command }
}

export function shortId({ id }: Pick<Entry, 'id'>): string {
  return id.slice(0, 8)
}

/** `state 7, stored by ana@laptop at 2026-11-21T06:00:00Z (up)` */
export function entryText({ serial, by, at, command }: Entry): string {
  return `state ${serial}, stored by ${by} at ${timeText(at)} (${command})`
}

export function timeText(time: string): string {
  return time.replace(/\.\d+Z$/, 'Z')
}

function replaces(state: Lineage, older: Lineage): boolean {
  const [oldest] = state.history
  const isBeyond = state.history.length >= longestHistory && oldest !== undefined && older.serial <= oldest.serial
  return (isBeyond && hasSameIdentity(state, older)) || includes(state, older.id)
}

function hasSameIdentity({ identity }: Lineage, other: Lineage): boolean {
  return identity !== undefined && identity === other.identity
}
