import { refusedError, type DeployError } from '#base/errors.ts'
import { suggest, type Suggestion } from '#base/suggest.ts'

/** Data from which the new cluster can be formed. The raft term is left out, as every failed election raises it. */
export interface Source {
  kind: 'survivor' | 'backup' | 'file'
  /** The value of `--from` that selects it. */
  name: string
  label: string
  /** Undefined if the data was not read. */
  revision: number | undefined
  keys?: number | null
  /** Of the present keys and values. */
  sum?: number | undefined
  /** Only the user can choose the data of another cluster, as its revisions cannot be compared with this one's. */
  isOfOtherCluster?: boolean
  /** The reason why only the user can decide about this data. */
  doubt?: string | undefined
}

/**
 * Returns the source that `from` names, or the one with the highest revision. A survivor wins against a backup with the
 * same revision, as leases and users change without a new revision. `command`: the command line without `--from`.
 */
export function chooseSource<T extends Source>(
  sources: readonly T[],
  from: string | undefined,
  command: Suggestion,
): T {
  const readable = newestFirst(sources)
  const chosen = readable.find(({ name, isOfOtherCluster }) =>
    from === undefined ? isOfOtherCluster !== true : name === from,
  )
  if (chosen === undefined) throw noChoice(`the data of ${from ?? 'the survivors'} cannot be read`, sources, command)
  const doubt = from === undefined ? doubtAbout(chosen, sources) : undefined
  if (doubt !== undefined) throw noChoice(doubt, sources, command)
  return chosen
}

/** Returns the source that is newer than all others. A stopped survivor, whose revision is unknown, may be newer. */
export function surelyNewest<T extends Source>(sources: readonly T[]): T | undefined {
  const own = sources.filter(({ isOfOtherCluster }) => isOfOtherCluster !== true)
  return own.find((source) =>
    own.every((other) => other === source || (other.revision ?? Infinity) < (source.revision ?? 0)),
  )
}

/** Whether this is a survivor, and no source of its cluster is newer. */
export function isPresentData(source: Source, all: readonly Source[]): boolean {
  const isNewer = ({ revision = 0, isOfOtherCluster }: Source): boolean =>
    isOfOtherCluster !== true && revision > (source.revision ?? 0)
  return source.kind === 'survivor' && source.isOfOtherCluster !== true && !all.some(isNewer)
}

/** The refusal that lists the sources from which the user can choose. */
export function noChoice(message: string, sources: readonly Source[], command: Suggestion): DeployError {
  return refusedError({
    message,
    tried: 'read the survivors and the backups on the hosts',
    answered: sources.map(sourceText).join('\n') || undefined,
    next: [
      // The revision of other data says nothing about its age.
      ...newestFirst(sources)
        .toSorted((a, b) => Number(a.isOfOtherCluster ?? false) - Number(b.isOfOtherCluster ?? false))
        .map(({ name, revision }) => `to continue at revision ${revision}: ${suggest`${command} --from ${name}`}`),
      `to restore the newest backup that you keep elsewhere: ${suggest`${command} --from FILE`}`,
    ],
  })
}

export function newestFirst<T extends Source>(sources: readonly T[]): T[] {
  return sources
    .filter(({ revision }) => revision !== undefined)
    .toSorted(
      (a, b) => (b.revision ?? 0) - (a.revision ?? 0) || Number(b.kind === 'survivor') - Number(a.kind === 'survivor'),
    )
}

function doubtAbout(newest: Source, sources: readonly Source[]): string | undefined {
  const doubted = sources.filter(({ doubt }) => doubt !== undefined).map(({ name }) => name)
  const rival = sources.find(
    ({ kind, revision, keys, sum }) =>
      kind === 'survivor' && revision === newest.revision && (keys !== newest.keys || sum !== newest.sum),
  )
  // A survivor that differs from a running one cannot start, but either of the two may be the damaged one.
  const isCompared = rival?.sum !== undefined && newest.sum !== undefined
  if (doubted.length > 0 && !isCompared)
    return `the data of ${doubted.join(', ')} may be damaged, so you must choose the source`
  return (
    rival &&
    `${newest.name} and ${rival.name} have different keys or values at the same revision, so you must choose the source`
  )
}

export function sourceText({ label, revision, keys, doubt }: Source): string {
  const count = typeof keys === 'number' ? `, ${keys} key${keys === 1 ? '' : 's'}` : ''
  return `${label}: revision ${revision ?? 'unknown'}${count}${doubt === undefined ? '' : `; ${doubt}`}`
}
