import type { TimeMark } from '../../../etcd/moment.ts'
import type { Session } from '../../../session/session.ts'
import { markOfBackup, readListing, type BackupJson } from '../../past/api.ts'
import { notAskedText, openJournal, reachFrom, type Journal } from '../../journal/api.ts'

/** What the hosts keep besides etcd's history. */
export interface Archive {
  /** The backups of this cluster that are not suspect, the newest first. */
  backups: BackupJson[]
  /** Those from before a restore or recovery. Their revisions say nothing about this cluster. */
  earlierBackups: BackupJson[]
  journal: Journal
  /** The end of a sentence about something that the hosts lack. It lists those that could not be asked. */
  doubt: string
}

export async function readArchive(session: Session, clusterId: string): Promise<Archive> {
  const [listing, journal] = await Promise.all([
    session.cluster.backup && readListing(session),
    openJournal(session, clusterId),
  ])
  const { backups: all = [], unread = [] } = listing ?? {}
  const good = all.filter(({ suspect }) => suspect === null)
  return {
    backups: good.filter((backup) => backup.clusterId === clusterId),
    earlierBackups: good.filter((backup) => backup.clusterId !== clusterId),
    journal,
    doubt: notAskedText([...new Set([...unread.map(({ host }) => host), ...journal.notAsked])]),
  }
}

export function marksOf(backups: readonly BackupJson[]): TimeMark[] {
  return backups.filter(({ isFutureDated }) => !isFutureDated).map(markOfBackup)
}

/** The newest backup from which the journal leads to this revision without a gap. A backup of the revision itself needs no journal. */
export function baseFor<Backup extends { revision: number }>(
  revision: number,
  backups: readonly Backup[],
  spans: Journal['spans'],
): Backup | undefined {
  const base = backups.find((backup) => backup.revision <= revision)
  return base !== undefined && reachFrom(spans, base.revision) >= revision ? base : undefined
}
