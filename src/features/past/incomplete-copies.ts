import { refusedError } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { timeText, type Moment } from '#etcd/moment.ts'
import { reachFrom, type Journal } from '#features/journal/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { confirmedOr } from '#session/confirm.ts'
import type { Session } from '#session/session.ts'
import { countText } from '#ui/units.ts'
import type { ArchivedCopies } from './archive.ts'
import { clusterIdInPath } from './backups/copied-backups.ts'
import { pointText, type Point } from './point.ts'

/** A point that was chosen from a directory of copies, and all that is known of that directory. */
export interface CopiesFacts {
  point: Point
  copies: ArchivedCopies
  /** The journal of the chosen backup's cluster. */
  journal: Journal
  /** One sentence for each journal in the directory that no backup there leads to. */
  loneJournals: readonly string[]
  inventory: Cluster['backup']
  moment: Moment | undefined
  /** False after `--no-journal`. */
  wantsJournal: boolean
}

/** Returns the signs that newer data was copied than the point has, or that this cannot be told. */
export function signsOfMissingCopies(facts: CopiesFacts): string[] {
  const { point, copies, journal, moment, wantsJournal } = facts
  const revision = point.replay?.revision ?? point.backup.revision
  // A moment is settled if the user has named its revision, or if the journal goes on after it.
  if (moment?.kind === 'revision' || (moment && reachFrom(journal.spans, revision) > revision)) return []
  return [...copies.leftOut, ...newerBackups(facts, revision), ...(wantsJournal ? journalSigns(facts, revision) : [])]
}

/** Warns that the copies may be incomplete. With `asks`, the command only goes on if the user agrees. */
export async function confirmIncompleteCopies(
  { ask, emit }: Session,
  point: Point,
  signs: readonly string[],
  asks: boolean,
): Promise<void> {
  if (signs.length === 0) return
  const code = 'copies-incomplete'
  const message = `the copies in ${point.backup.host} may be incomplete`
  const shown = signs.length > maxShown ? [...signs.slice(0, maxShown), `and ${signs.length - maxShown} more`] : signs
  emit({ type: 'warning', code, message: `${message}: ${shown.join('; ')}` })
  if (!asks) return
  const data = pointText(point, new Date())
  const next = [
    `fetch all copies, as ${manual('docs/copies.md')} shows, and name the directory that has all of them`,
    `or add --yes to use ${data}`,
  ]
  const refusal = refusedError({ code, message, answered: shown.join('\n'), next })
  await confirmedOr(ask, { question: `Later writes may be missing. Use ${data}?`, flag: '--yes' }, refusal)
}

const maxShown = 4

function newerBackups(
  { point: { backup, replay }, copies: { known }, moment }: CopiesFacts,
  revision: number,
): string[] {
  const endMs = replay?.timeMs ?? Date.parse(backup.time)
  const wantedMs = moment?.kind === 'time' ? moment.timeMs : Infinity
  const candidates = known.filter(({ suspect, time }) => suspect === null && Date.parse(time) <= wantedMs)
  // The ID '0' stands for a copy without an .info file. Its revision is unknown, so its time decides.
  const undescribed = candidates.filter(({ clusterId }) => clusterId === '0')
  const unusable = candidates.find(
    (each) =>
      (each.clusterId === backup.clusterId && each.revision > revision) ||
      (each.clusterId !== backup.clusterId && each.files.length === 0 && Date.parse(each.time) > endMs),
  )
  const unknown = undescribed.find(({ time, files }) => files.length > 0 && Date.parse(time) > endMs)
  const ids = new Set(undescribed.flatMap(({ files }) => files.flatMap((file) => clusterIdInPath(file) ?? [])))
  return [
    unusable && `the backup ${unusable.name} has revision ${unusable.revision}, but no intact .db file`,
    unknown &&
      `${unknown.files[0]} is newer, but ${backup.clusterId === '0' ? 'damaged' : 'has no .info file that tells its cluster'}`,
    backup.clusterId === '0' &&
      ids.size > 1 &&
      `the backups lie in the directories of the clusters ${[...ids].join(', ')}, of which the newest may be the wrong one`,
  ].filter((sign) => typeof sign === 'string')
}

function journalSigns(facts: CopiesFacts, revision: number): string[] {
  const { point, copies, journal, loneJournals } = facts
  const { backup } = point
  const end = journal.segments.reduce((max, { last }) => Math.max(max, last), -1)
  const signs = [...loneJournals]
  if (copies.brokenClusters.has(backup.clusterId)) signs.push('a file of the journal cannot be used')
  if (end > revision) return [`the journal lacks revision ${revision + 1}, but goes on up to revision ${end}`, ...signs]
  // Also an idle cluster copies a segment, so one that ends with the backup's revision shows that nothing followed.
  if (end === revision) return signs
  return [missingJournal(facts), ...signs].filter((sign) => sign !== undefined)
}

/** For a backup that no segment continues. Returns undefined if its cluster is known to have had no journal. */
function missingJournal({ point: { backup }, copies, journal, inventory }: CopiesFacts): string | undefined {
  const segmentCount = copies.files.filter((file) => file.endsWith('.journal.gz')).length
  if (backup.clusterId === '0' && segmentCount > 0)
    return `${backup.name} has no readable .info file, so the journal (${countText(segmentCount, 'file')}) cannot be used`
  const { hasJournal } = copies.known.find((each) => each === backup) ?? {}
  // An inventory with `copyWith` is the one that has made the copies, unlike that of a drill.
  const expectsJournal = hasJournal ?? (inventory?.copyWith && inventory.journalS !== undefined)
  if (expectsJournal === false) return undefined
  if (expectsJournal === undefined) return `nothing tells whether the cluster saved a journal after ${backup.name}`
  const endMs = journal.segments.reduce((max, { toMs }) => Math.max(max, toMs), 0)
  return `the cluster saved a journal, but ${endMs === 0 ? 'none was found' : `the files end at ${timeText(endMs)}, before ${backup.name}`}`
}
