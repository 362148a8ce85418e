/**
 * One version of the shared state, the encrypted copy of `pki/` and the inventory on the hosts. Like a Git commit, each
 * version lists its ancestors. `serial` is one higher than the highest of theirs.
 */
export interface StateEntry {
  /** The SHA-256 of the encrypted file, so that a host can tell which state it has without the passphrase. */
  id: string
  serial: number
  /** `user@machine` */
  by: string
  /** RFC 3339. */
  at: string
  command: string
}

/** A state with its ancestors, ordered by serial. After a resolved fork, they include both branches. */
export interface Lineage extends StateEntry {
  history: readonly StateEntry[]
  /** Random, and the same in all states of one cluster, whatever its name. States of etcd-deploy 1.0.0 have none. */
  identity?: string
}

/**
 * Limits the number of ancestors that a state lists, and thereby its size. A state that has the same identity and is
 * older than all listed ancestors counts as an ancestor too.
 */
export const longestHistory = 1000

/** Whether the state has this ID, or an ancestor with it. */
export function isOrDescendsFrom({ id, history }: Lineage, other: string): boolean {
  return id === other || history.some((each) => each.id === other)
}

/**
 * Whether two states belong to one cluster. Names and passphrases can be reused, so only the identity or a common state
 * in their histories counts.
 */
export function isOfSameCluster(one: Lineage, other: Lineage): boolean {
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
export function successorOf(parents: readonly (StateEntry | Lineage)[]): Pick<Lineage, 'serial' | 'history'> {
  const all = parents.flatMap((parent) => [...('history' in parent ? parent.history : []), toStateEntry(parent)])
  const history = [...new Map(all.map((entry) => [entry.id, entry])).values()].toSorted((a, b) => a.serial - b.serial)
  return { serial: (history.at(-1)?.serial ?? 0) + 1, history: history.slice(-longestHistory) }
}

export function toStateEntry({ id, serial, by, at, command }: StateEntry): StateEntry {
  return { id, serial, by, at, command }
}

export function shortId({ id }: Pick<StateEntry, 'id'>): string {
  return id.slice(0, 8)
}

/** `state 7, stored by ana@laptop at 2026-11-21T06:00:00Z (up)` */
export function entryText({ serial, by, at, command }: StateEntry): string {
  return `state ${serial}, stored by ${by} at ${stateTimeText(at)} (${command})`
}

export function stateTimeText(time: string): string {
  return time.replace(/\.\d+Z$/, 'Z')
}

function replaces(state: Lineage, older: Lineage): boolean {
  const [oldest] = state.history
  const predatesHistory =
    state.history.length >= longestHistory && oldest !== undefined && older.serial <= oldest.serial
  return (predatesHistory && hasSameIdentity(state, older)) || isOrDescendsFrom(state, older.id)
}

function hasSameIdentity({ identity }: Lineage, other: Lineage): boolean {
  return identity !== undefined && identity === other.identity
}
