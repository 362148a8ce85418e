import { atLeast, minorSeries } from '#etcd/releases/versions.ts'
import { defragPays, hasMuchFree, type Database } from './databases.ts'

export interface Defrag {
  name: string
  way: 'stopped' | 'serving'
}

/**
 * Chooses the next defragmentation after those that this run has `done`. Clients leave a stopped member at once, but
 * wait for a serving one (etcd-io/etcd#16278). So a member keeps serving only if the quorum needs its vote, or if
 * stopping has proved useless.
 */
export function nextDefrag(
  databases: readonly Database[],
  done: readonly Defrag[],
  { canSpareVoter }: { canSpareVoter: boolean },
): (Defrag & Database) | undefined {
  const undone = stillFragmented(databases, done)
  const database = databases.find((each) => {
    const own = done.filter(({ name }) => name === each.name)
    if (own.length === 0) return defragPays(each)
    return own.length === 1 && own[0]?.way === 'stopped' && undone.includes(each)
  })
  if (database === undefined) return undefined
  const keepsServing = !canSpareVoter || undone.length > 0 || done.some(({ way }) => way === 'serving')
  return { ...database, way: keepsServing && isSafeWhileServing(database.version) ? 'serving' : 'stopped' }
}

/** A member that has missed too many writes while it was stopped gets the leader's file, with all its free space. */
export function stillFragmented(databases: readonly Database[], done: readonly Defrag[]): Database[] {
  return databases.filter((each) => done.some(({ name }) => name === each.name) && hasMuchFree(each))
}

/** Earlier releases can damage their data if a serving member is defragmented. */
export function isSafeWhileServing(version: string): boolean {
  return atLeast(version, fixedIn[minorSeries(version)] ?? '3.7')
}

const fixedIn: Partial<Record<string, string>> = { '3.4': '3.4.38', '3.5': '3.5.23', '3.6': '3.6.5' }
