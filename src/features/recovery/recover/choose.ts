import { refusedError, type DeployError } from '#base/errors.ts'
import { suggest, type Suggestion } from '#base/suggest.ts'

/**
 * Data from which `recover` can form the new cluster. A survivor is a member whose host answers and has its database.
 * Sources are compared by revision, not by raft term, as every failed election raises the term.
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
  const isNewer = ({ revision = 0, isOfOtherCluster }: RecoverySource): boolean =>
    isOfOtherCluster !== true && revision > (source.revision ?? 0)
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
      (a, b) => (b.revision ?? 0) - (a.revision ?? 0) || Number(b.kind === 'survivor') - Number(a.kind === 'survivor'),
    )
}

/** Returns the reason why the user must choose the source, or undefined if `newest` can be taken. */
function doubtAbout(newest: RecoverySource, sources: readonly RecoverySource[]): string | undefined {
  const doubted = sources.filter(({ doubt }) => doubt !== undefined).map(({ name }) => name)
  // A survivor with the same revision, but other data.
  const rival = sources.find(
    ({ kind, revision, keys, sum }) =>
      kind === 'survivor' && revision === newest.revision && (keys !== newest.keys || sum !== newest.sum),
  )
  // If the checksums prove a difference, report that instead of a doubt. A survivor that differs from a running one
  // cannot start and is doubted for that, although either of the two may be the damaged one.
  const isCompared = rival?.sum !== undefined && newest.sum !== undefined
  if (doubted.length > 0 && !isCompared)
    return `the data of ${doubted.join(', ')} may be damaged, so you must choose the source`
  return (
    rival &&
    `${newest.name} and ${rival.name} have different keys or values at the same revision, so you must choose the source`
  )
}

export function recoverySourceText({ label, revision, keys, doubt }: RecoverySource): string {
  const count = typeof keys === 'number' ? `, ${keys} key${keys === 1 ? '' : 's'}` : ''
  return `${label}: revision ${revision ?? 'unknown'}${count}${doubt === undefined ? '' : `; ${doubt}`}`
}
