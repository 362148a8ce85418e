import { safeDefragSince } from '#etcd/releases/changes.ts'
import { isSince } from '#etcd/releases/flags.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { databasesOf, defragPays, hasMuchFree, type MemberDatabase } from './databases.ts'

export interface Defrag {
  name: string
  /** Whether the member is stopped for it, or keeps serving. */
  way: 'stopped' | 'serving'
}

/**
 * Chooses the next defragmentation after those that this run has `done`. Clients fail over from a stopped member at
 * once, but wait for one that defragments while it serves (etcd-io/etcd#16278). So a member keeps serving only if the
 * quorum needs its vote, if its stop would take other units down (`bound`), or if stopping has proved useless.
 */
export function nextDefrag(
  databases: readonly MemberDatabase[],
  done: readonly Defrag[],
  { canSpareVoter, bound = [] }: { canSpareVoter: boolean; bound?: readonly string[] },
): (Defrag & MemberDatabase) | undefined {
  const fragmentedAgain = stillFragmented(databases, done)
  const database = databases.find((each) => {
    const memberDefrags = done.filter(({ name }) => name === each.name)
    if (memberDefrags.length === 0) return defragPays(each)
    // A member gets a second try only if the first one stopped it, and did not help.
    return memberDefrags.length === 1 && memberDefrags[0]?.way === 'stopped' && fragmentedAgain.includes(each)
  })
  if (database === undefined) return undefined
  const keepsServing =
    !canSpareVoter ||
    bound.includes(database.name) ||
    fragmentedAgain.length > 0 ||
    done.some(({ way }) => way === 'serving')
  return { ...database, way: keepsServing && isSafeWhileServing(database.version) ? 'serving' : 'stopped' }
}

/**
 * The members that were defragmented and have much free space again. A member that has missed too many writes while it
 * was stopped gets the leader's file, with all its free space.
 */
export function stillFragmented(databases: readonly MemberDatabase[], done: readonly Defrag[]): MemberDatabase[] {
  return databases.filter((each) => done.some(({ name }) => name === each.name) && hasMuchFree(each))
}

/** Whether this release can defragment a serving member. Earlier ones can damage their data that way. */
export function isSafeWhileServing(version: string): boolean {
  return isSince(safeDefragSince, version)
}

/** The members whose stop would take other units down, or might. */
export function withBoundUnits(observed: ObservedState): string[] {
  return reachedHosts(observed).flatMap(([name, { dependents }]) =>
    dependents !== undefined && (dependents.bound.length > 0 || dependents.isIncomplete) ? name : [],
  )
}

/** The members that can be defragmented only in a stop that takes other units down. That needs a person's command. */
export function defragStopsUnits(observed: ObservedState): string[] {
  const bound = withBoundUnits(observed)
  return databasesOf(observed).flatMap(({ name, version }) =>
    bound.includes(name) && !isSafeWhileServing(version) ? name : [],
  )
}
