import { DeployError, exitCode } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { digestOf } from '../files.ts'
import type { Opened } from '../format/stored.ts'
import type { Vault } from '../format/vault.ts'
import { includes, isSameCluster, type Lineage } from '../history.ts'

/** The ID of the state on each host that has answered. Undefined if it has none. */
export type Holdings = Map<string, string | undefined>

/** Sorted, because `held` has the order in which the hosts happened to answer. */
export function hostsHolding(held: Holdings, isMeant: (id: string | undefined) => boolean): string[] {
  return [...held].flatMap(([host, id]) => (isMeant(id) ? [host] : [])).toSorted()
}

/** The files on the hosts. */
export interface Shelves {
  download(host: string): Promise<Buffer>
  /**
   * Replaces the file completely or not at all, and only if it still has the ID `expected`. `keepsOld` renames the old
   * one.
   */
  upload(host: string, sealed: Buffer, expected: string | undefined, keepsOld: boolean): Promise<void>
}

export interface Survey {
  /** The states that the controller did not know. */
  opened: Opened[]
  /** Hosts whose file has another passphrase. */
  locked: string[]
  /** Hosts whose file is no state, or has the name of another cluster. */
  damaged: string[]
  /** Hosts with the state of another cluster of this name than most hosts. Those states are not in `opened`. */
  foreign: string[]
}

export interface Surveying {
  cluster: string
  /** The number of nodes. */
  size: number
  shelves: Pick<Shelves, 'download'>
  vault: Pick<Vault, 'open'>
}

/**
 * Downloads and opens each state that is not among `known` and their ancestors. Corrects `held` if a host has received
 * another state meanwhile.
 */
export async function survey(
  { cluster, size, shelves, vault }: Surveying,
  held: Holdings,
  known: readonly Lineage[],
): Promise<Survey> {
  const opened: Opened[] = []
  const unreadable = new Map<string | undefined, 'locked' | 'damaged'>()
  const isKnown = (id: string | undefined): boolean =>
    id === undefined || [...known, ...opened].some((state) => includes(state, id))
  // Download the most common state first. It is usually the newest, and its ancestors then need no download.
  const groups = [...Map.groupBy(held.keys(), (host) => held.get(host)).values()]
  for (const host of groups.toSorted((one, other) => other.length - one.length).flat()) {
    if (isKnown(held.get(host)) || unreadable.has(held.get(host))) continue
    const sealed = await shelves.download(host)
    held.set(host, digestOf(sealed))
    const state = await vault.open(sealed)
    if (typeof state !== 'string' && state.cluster === cluster) opened.push(state)
    else unreadable.set(digestOf(sealed), state === 'locked' ? state : 'damaged')
  }
  const hostsWith = (verdict: 'locked' | 'damaged'): string[] =>
    hostsHolding(held, (id) => !isKnown(id) && unreadable.get(id) === verdict)
  const all = [...known, ...opened]
  const holdersOf = (states: readonly Lineage[]): string[] =>
    hostsHolding(held, (id) => id !== undefined && states.some((state) => includes(state, id)))
  // Without a majority, nothing is ignored, and the states of two clusters are a fork.
  const own =
    all
      .map((one) => all.filter((other) => isSameCluster(one, other)))
      .find((each) => holdersOf(each).length > size / 2) ?? all
  return {
    opened: opened.filter((state) => own.includes(state)),
    locked: hostsWith('locked'),
    damaged: hostsWith('damaged'),
    foreign: holdersOf(opened).filter((host) => !holdersOf(own).includes(host)),
  }
}

/**
 * A file with another passphrase may be the newest state. It is ignored only if a majority of all hosts (`size`) have a
 * state that can be decrypted.
 */
export function refuseLocked({ locked, damaged }: Survey, held: Holdings, size: number): void {
  const readable = [...held.values()].filter((id) => id !== undefined).length - locked.length - damaged.length
  if (locked.length > 0 && readable <= size / 2) throw wrongPassphrase(`on ${locked.join(', ')}`)
}

export function wrongPassphrase(where: string): DeployError {
  return new DeployError({
    code: 'passphrase-wrong',
    message: `wrong passphrase: it does not open the shared state ${where}`,
    next: [
      'check it for typing errors and spaces; another administrator may have changed it',
      `only if no administrator has it any more, see "A lost passphrase" in ${manual('docs/shared-state.md')}`,
    ],
    exitCode: exitCode.usage,
  })
}
