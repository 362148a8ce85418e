import { DeployError, exitCode } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { digestOf } from '../files.ts'
import type { OpenedState } from '../format/stored.ts'
import type { Vault } from '../format/vault.ts'
import { isOrDescendsFrom, isOfSameCluster, type Lineage } from '../history.ts'

/**
 * The ID of the shared state (the encrypted copy of `pki/` and the inventory) on each host that has answered. The ID is
 * the SHA-256 of the file, and undefined if the host has none.
 */
export type StateIdsByHost = Map<string, string | undefined>

/** The hosts whose state ID matches, sorted by name, as `holdings` has the order in which they happened to answer. */
export function hostsHolding(holdings: StateIdsByHost, matches: (id: string | undefined) => boolean): string[] {
  return [...holdings].flatMap(([host, id]) => (matches(id) ? [host] : [])).toSorted()
}

/** Access to the file of the shared state on each host. */
export interface StateFileTransfer {
  download(host: string): Promise<Buffer>
  /**
   * Replaces the file atomically with the encrypted state `sealed`, and only if it still has the ID `expected`. With
   * `keepsOld`, the previous file is kept under another name.
   */
  upload(host: string, sealed: Buffer, expected: string | undefined, keepsOld: boolean): Promise<void>
}

export interface StateSurvey {
  /** The decrypted states that were new to this controller. */
  opened: OpenedState[]
  /** Hosts whose file has another passphrase. */
  locked: string[]
  /** Hosts whose file is no state, or has the name of another cluster. */
  damaged: string[]
  /**
   * Hosts whose state belongs to a different cluster of the same name than that of most hosts. Such states are not in
   * `opened`.
   */
  foreign: string[]
}

export interface StateSurveyContext {
  cluster: string
  /** The number of nodes. */
  size: number
  shelves: Pick<StateFileTransfer, 'download'>
  vault: Pick<Vault, 'open'>
}

/**
 * Finds out which states the hosts have. Each state names its ancestors, the states that it has replaced, so only those
 * that are neither `known` nor an ancestor of a known one are downloaded and decrypted. Updates `holdings` if a host
 * has received another state meanwhile.
 */
export async function survey(
  { cluster, size: nodeCount, shelves: transfer, vault }: StateSurveyContext,
  holdings: StateIdsByHost,
  known: readonly Lineage[],
): Promise<StateSurvey> {
  const opened: OpenedState[] = []
  const unreadable = new Map<string | undefined, 'locked' | 'damaged'>()
  const isKnown = (id: string | undefined): boolean =>
    id === undefined || [...known, ...opened].some((state) => isOrDescendsFrom(state, id))
  // Download the most common state first. It is usually the newest, and its ancestors then need no download.
  const groups = [...Map.groupBy(holdings.keys(), (host) => holdings.get(host)).values()]
  for (const host of groups.toSorted((one, other) => other.length - one.length).flat()) {
    if (isKnown(holdings.get(host)) || unreadable.has(holdings.get(host))) continue
    const sealed = await transfer.download(host)
    holdings.set(host, digestOf(sealed))
    const state = await vault.open(sealed)
    if (typeof state !== 'string' && state.cluster === cluster) opened.push(state)
    else unreadable.set(digestOf(sealed), state === 'locked' ? state : 'damaged')
  }
  const hostsWith = (verdict: 'locked' | 'damaged'): string[] =>
    hostsHolding(holdings, (id) => !isKnown(id) && unreadable.get(id) === verdict)
  const allStates = [...known, ...opened]
  const holdersOf = (states: readonly Lineage[]): string[] =>
    hostsHolding(holdings, (id) => id !== undefined && states.some((state) => isOrDescendsFrom(state, id)))
  // Two clusters may have the same name. Keep the states of the one that most hosts belong to. Without such a majority
  // keep all, so that the caller sees conflicting states (a fork).
  const ofThisCluster =
    allStates
      .map((one) => allStates.filter((other) => isOfSameCluster(one, other)))
      .find((each) => holdersOf(each).length > nodeCount / 2) ?? allStates
  return {
    opened: opened.filter((state) => ofThisCluster.includes(state)),
    locked: hostsWith('locked'),
    damaged: hostsWith('damaged'),
    foreign: holdersOf(opened).filter((host) => !holdersOf(ofThisCluster).includes(host)),
  }
}

/**
 * Throws if hosts have a file with another passphrase, as it may be the newest state. Such a file is ignored only if a
 * majority of all hosts (`size`) have a state that can be decrypted.
 */
export function refuseLocked({ locked, damaged }: StateSurvey, holdings: StateIdsByHost, size: number): void {
  const readable = [...holdings.values()].filter((id) => id !== undefined).length - locked.length - damaged.length
  if (locked.length > 0 && readable <= size / 2) throw wrongStatePassphrase(`on ${locked.join(', ')}`)
}

export function wrongStatePassphrase(where: string): DeployError {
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
