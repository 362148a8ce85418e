import type { Inventory } from '#inventory/define.ts'
import type { Tls } from '../instruments/grpc.ts'
import { some } from '../instruments/judge.ts'
import type { NodeName } from '../lab/hosts.ts'

/** What the administrators have decided, and what the cluster has acknowledged. */
export interface Model {
  inventory: Inventory
  secrets: Secrets
  replacedPasswords: string[]
  revoked: Omit<Tls, 'ca'>[]
  isAuthOn: boolean
  /** A CA rotation waits at a pause. */
  isPaused: boolean
  data: Data
}

/** The variables that the inventory names. */
export type Secrets = Record<'ETCD_STATE_PASSPHRASE' | 'DB_PASSWORD' | 'COPY_KEY', string>

export interface Data {
  /** Each of these keys was written once. */
  writes: { key: string; revision: number }[]
  /** The keys that a restore has dropped. */
  dropped: string[]
  /** The ID of a lease is also its TTL in seconds. */
  leases: { id: number; revision: number }[]
  snapshots: { file: string; revision: number; version: string }[]
}

export interface Restore {
  /** All data up to this revision is kept. */
  revision: number
  /** False if the run was killed before it named the revision, so that later data may be kept too. */
  isExact: boolean
}

/** Every secret contains this text, so that one search finds all of them. */
export const secretMark = 'tidbit-overdue'

export function secretsOf(step: number): Secrets {
  return {
    ETCD_STATE_PASSPHRASE: `gulf-${secretMark}-snare-woven-clamp-${step}`,
    DB_PASSWORD: `db-${secretMark}-${step}`,
    COPY_KEY: `copy-${secretMark}-${step}`,
  }
}

export function membersOf({ inventory }: Pick<Model, 'inventory'>): NodeName[] {
  return (Object.keys(inventory.nodes) as NodeName[]).toSorted()
}

/** A restore raises the revision by a billion, so revisions near the present one are of the new cluster. */
export function afterRestore(data: Data, restore: Restore, presentRevision: number): Data {
  const isKept = ({ revision }: { revision: number }): boolean =>
    revision <= restore.revision || revision > presentRevision - 5e8
  const lost = restore.isExact ? data.writes.filter((write) => !isKept(write)) : []
  return {
    writes: data.writes.filter(isKept),
    dropped: [...data.dropped, ...lost.map(({ key }) => key)],
    leases: data.leases.filter(isKept),
    snapshots: data.snapshots.filter(isKept),
  }
}

/** Compares the keys of a member or a backup with the model. */
export function keyProblems({ writes, dropped }: Data, source: string, keys: { has(key: string): boolean }): string[] {
  const lost = writes.filter(({ key }) => !keys.has(key))
  return some([
    ...lost.map(({ key, revision }) => `${source} lacks ${key}, acknowledged at revision ${revision}`),
    ...dropped.filter((key) => keys.has(key)).map((key) => `${source} has ${key}, which a restore has dropped`),
  ])
}

/** A member that restarts twice must be planned twice. */
export function unplannedRestarts(planned: readonly string[], made: readonly string[]): string[] {
  return planned.reduce(
    (remaining, name) => remaining.filter((_, index) => index !== remaining.indexOf(name)),
    [...made],
  )
}

/** Ends the walk if a promise is broken. */
export function failIfAny(problems: readonly (string | false)[]): void {
  const messages = problems.filter((problem) => problem !== false)
  if (messages.length > 0) throw new Error(messages.join('\n'))
}
