import { refusedError, type DeployError } from '#base/errors.ts'
import { suggest, type Suggestion } from '#base/suggest.ts'
import type { LogPosition } from '#etcd/log-end.ts'

/**
 * Data from which `recover` can form the new cluster. A survivor is a member whose host answers and has its database.
 * Sources are compared by revision, and survivors also by the last entries of their logs. A member's own raft term
 * says nothing, as every failed election raises it.
 */
export interface RecoverySource {
  kind: 'survivor' | 'backup' | 'file'
  /** The value of `--from` that selects it. */
  name: string
  label: string
  /** Undefined if the data was not read. */
  revision: number | undefined
  keys?: number | null
  /** A checksum of the current keys and values. */
  sum?: number | undefined
  /** Only the user can choose the data of another cluster, as its revisions cannot be compared with this one's. */
  isOfOtherCluster?: boolean
  /** Why this data may be damaged. Then the user must choose the source. */
  doubt?: string | undefined
  /** The end of a survivor's log, up to which its data was applied. */
  log?: SourceLog | undefined
  /** A backup that may be of a member whose log is lost. */
  isOfLostMember?: boolean
}

export interface SourceLog extends LogPosition {
  clusterId: string
  /** The number of applied entries of which the member did not know whether they were committed. */
  unconfirmed: number
  /** The revision of the database without the log, if that was applied. A database has only committed writes. */
  revisionBefore?: number
}

/**
 * Returns the source that `from` names, or the one with the highest revision. A survivor wins against a backup with the
 * same revision, as leases and users change without a new revision. `command`: the command line without `--from`.
 */
export function chooseSource<T extends RecoverySource>(
  sources: readonly T[],
  from: string | undefined,
  command: Suggestion,
): T {
  const readable = newestSourcesFirst(sources)
  const chosen = readable.find(({ name, isOfOtherCluster }) =>
    from === undefined ? isOfOtherCluster !== true : name === from,
  )
  if (chosen === undefined) throw noChoice(`the data of ${from ?? 'the survivors'} cannot be read`, sources, command)
  const doubt = from === undefined ? doubtAbout(chosen, sources) : undefined
  if (doubt !== undefined) throw noChoice(doubt, sources, command)
  return chosen
}

/** Returns the source that is newer than all others. A stopped survivor, whose revision is unknown, may be newer. */
export function surelyNewest<T extends RecoverySource>(sources: readonly T[]): T | undefined {
  const sameCluster = sources.filter(({ isOfOtherCluster }) => isOfOtherCluster !== true)
  return sameCluster.find((source) =>
    sameCluster.every((other) => other === source || (other.revision ?? Infinity) < (source.revision ?? 0)),
  )
}

/** Whether this is a survivor, and no source of its cluster is newer. */
export function isPresentData(source: RecoverySource, all: readonly RecoverySource[]): boolean {
  const isNewer = (other: RecoverySource): boolean =>
    other.isOfOtherCluster !== true && rankOf(other, all) > rankOf(source, all)
  return source.kind === 'survivor' && source.isOfOtherCluster !== true && !all.some(isNewer)
}

/** The refusal that lists the sources from which the user can choose. */
export function noChoice(message: string, sources: readonly RecoverySource[], command: Suggestion): DeployError {
  return refusedError({
    message,
    tried: 'read the survivors and the backups on the hosts',
    answered: sources.map(recoverySourceText).join('\n') || undefined,
    next: [
      // The revision of other data says nothing about its age.
      ...newestSourcesFirst(sources)
        .toSorted((a, b) => Number(a.isOfOtherCluster ?? false) - Number(b.isOfOtherCluster ?? false))
        .map(({ name, revision }) => `to continue at revision ${revision}: ${suggest`${command} --from ${name}`}`),
      `to restore the newest backup that you keep elsewhere: ${suggest`${command} --from FILE`}`,
    ],
  })
}

export function newestSourcesFirst<T extends RecoverySource>(sources: readonly T[]): T[] {
  return sources
    .filter(({ revision }) => revision !== undefined)
    .toSorted(
      (a, b) =>
        rankOf(b, sources) - rankOf(a, sources) ||
        Number(b.kind === 'survivor') - Number(a.kind === 'survivor') ||
        (b.log?.term ?? 0) - (a.log?.term ?? 0) ||
        (b.log?.index ?? 0) - (a.log?.index ?? 0),
    )
}

/** The revision by which a source is compared. */
function rankOf(source: RecoverySource, all: readonly RecoverySource[]): number {
  return isOverruled(source, all) ? committedRevision(source) : (source.revision ?? 0)
}

function isOverruled({ log }: RecoverySource, all: readonly RecoverySource[]): boolean {
  return isLogOverruled(
    log,
    all.filter(({ revision }) => revision !== undefined),
  )
}

/**
 * Whether the last writes in this log do not count, because another member has an entry of a later leader. That leader
 * had every acknowledged write. A former leader that was cut off may have any number of others.
 */
export function isLogOverruled(log: SourceLog | undefined, all: readonly Pick<RecoverySource, 'log'>[]): boolean {
  if (log === undefined || log.unconfirmed === 0) return false
  return all.some((other) => other.log?.clusterId === log.clusterId && other.log.term > log.term)
}

/**
 * The cluster has surely reached this revision with the same writes. An entry raises the revision by at most one, and
 * some, such as a login or a new lease, do not raise it.
 */
function committedRevision({ revision = 0, log }: RecoverySource): number {
  return Math.max(revision - (log?.unconfirmed ?? 0), log?.revisionBefore ?? 0)
}

/** Returns the reason why the user must choose the source, or undefined if `newest` can be taken. */
function doubtAbout(newest: RecoverySource, sources: readonly RecoverySource[]): string | undefined {
  const doubted = sources.filter(({ doubt }) => doubt !== undefined).map(({ name }) => name)
  // A survivor with the same revision, but other data.
  const rival = sources.find(
    (other) =>
      other.kind === 'survivor' &&
      other.revision === newest.revision &&
      (other.keys !== newest.keys || other.sum !== newest.sum) &&
      !isOverruled(other, sources),
  )
  // If the checksums prove a difference, report that instead of a doubt. A survivor that differs from a running one
  // cannot start and is doubted for that, although either of the two may be the damaged one.
  const isCompared = rival?.sum !== undefined && newest.sum !== undefined
  if (doubted.length > 0 && !isCompared)
    return `the data of ${doubted.join(', ')} may be damaged, so you must choose the source`
  if (rival !== undefined)
    return `${newest.name} and ${rival.name} have different keys or values at the same revision, so you must choose the source`
  // A backup has only committed writes, but no log that would show whether they are those of the survivor.
  const backup = sources.find(
    ({ isOfLostMember, isOfOtherCluster, revision = 0 }) =>
      isOfLostMember === true && isOfOtherCluster !== true && revision > committedRevision(newest),
  )
  return (
    backup &&
    `the last writes of ${newest.name} may never have been committed, and ${backup.label} may have others, so you must choose the source`
  )
}

export function recoverySourceText({ label, revision, keys, doubt }: RecoverySource): string {
  const count = typeof keys === 'number' ? `, ${keys} key${keys === 1 ? '' : 's'}` : ''
  return `${label}: revision ${revision ?? 'unknown'}${count}${doubt === undefined ? '' : `; ${doubt}`}`
}
