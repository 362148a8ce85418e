import { refusedError, usageError, type DeployError } from '../../../base/errors.ts'
import { task } from '../../../engine/task.ts'
import { isInRange } from '../../../etcd/kv/model.ts'
import { markBefore, markText, timeText } from '../../../etcd/moment.ts'
import { memberList } from '../../../observe/members.ts'
import { namedInventory, type CommonOptions } from '../../../session/options.ts'
import type { Session } from '../../../session/session.ts'
import type { Member } from '../member.ts'
import { selectionArguments, type Selection } from '../selection.ts'
import {
  NotInSnapshot,
  readBackup,
  readFrom,
  readRevision,
  shareNoMember,
  type NewSpool,
  type Past,
  type Wanted,
} from '../../past/api.ts'
import { baseFor, marksOf, readArchive, type Archive } from './archive.ts'

export interface Search extends Selection {
  session: Session
  options: CommonOptions
  member: Pick<Member, 'kv' | 'clusterId' | 'revision' | 'observed'>
  newSpool: NewSpool
}

/** Copies the keys of a moment to the controller, from the cheapest source that has them. Afterwards no compaction can take them away. */
export function findPast(search: Search, wanted: Wanted): Promise<Past> {
  if (wanted.kind === 'from') return fromNamed(search, wanted)
  return wanted.kind === 'time' ? atTime(search, wanted.timeMs) : atRevision(search, wanted.revision)
}

export function timeUnknown(
  search: Pick<Search, 'prefix' | 'range' | 'options'>,
  timeMs: number,
  { doubt }: Archive,
): DeployError {
  const log = `etcd-deploy keys log${selectionArguments(search)}${namedInventory(search.options)}`
  return refusedError({
    code: 'time-unknown',
    message: `no revision is known for ${timeText(timeMs)}: etcd's history has no times, and no backup or journal is older${doubt}`,
    next: [`find the revision before the change: ${log}`, 'then give that revision instead of the time'],
  })
}

/** Only warns, because a restore of the whole cluster also gives all members new IDs. */
async function fromNamed(search: Search, wanted: Extract<Wanted, { kind: 'from' }>): Promise<Past> {
  const { session, member } = search
  const past = await readFrom(session, wanted, search)
  const present = (memberList(member.observed) ?? []).map(({ id }) => id)
  if (shareNoMember(past.memberIds ?? [], present))
    session.emit({
      type: 'warning',
      message: `${wanted.from} has no member in common with ${session.cluster.name}: it is from another cluster, or this one was restored or got all new members since then`,
      next: ['check that this is the snapshot and the inventory that you mean'],
    })
  return past
}

async function atRevision(search: Search, revision: number): Promise<Past> {
  const { session, member } = search
  if (revision > member.revision)
    throw usageError(`the cluster has not reached revision ${revision}; its newest is ${member.revision}`)
  const kept = await fromHistory(search, revision)
  if (kept !== undefined) return kept
  const archive = await readArchive(session, member.clusterId)
  const past = (await fromArchive(search, archive, revision)) ?? (await fromLaterBackup(search, archive, revision))
  if (past !== undefined) return past
  const earlier = archive.backups.find((backup) => backup.revision < revision)
  throw refusedError({
    code: 'moment-not-restorable',
    message: `etcd has compacted revision ${revision}, and no backup or journal has it${archive.doubt}`,
    next:
      earlier === undefined
        ? 'if you have a snapshot, give it with --from FILE instead of --revision'
        : `the last backup before it has revision ${earlier.revision}: give --from ${earlier.name} instead of --revision`,
  })
}

async function atTime(search: Search, timeMs: number): Promise<Past> {
  const { session, member } = search
  const archive = await readArchive(session, member.clusterId)
  const marks = [...marksOf(archive.backups), ...(await archive.journal.marks({ timeMs }))]
  const marked = (past: Past, mark: NonNullable<ReturnType<typeof markBefore>>): Past => {
    // With `lines`, the note stays on the screen during the question.
    session.emit({ type: 'note', message: markText(mark, timeMs), lines: [] })
    return { ...past, source: { ...past.source, knownAt: new Date(mark.timeMs).toISOString() } }
  }
  const best = markBefore(marks, timeMs)
  const exact =
    best && ((await fromHistory(search, best.revision)) ?? (await fromArchive(search, archive, best.revision)))
  if (best && exact) return marked(exact, best)

  // The journal has a gap before that mark, or the cluster was restored since then.
  const older = best === undefined ? [] : await archive.journal.marks({ from: 1, to: best.revision })
  const isKept = ({ revision }: { revision: number }): boolean =>
    baseFor(revision, archive.backups, archive.journal.spans) !== undefined
  const nearest = markBefore([...marks, ...older].filter(isKept), timeMs)
  const past = nearest && (await fromArchive(search, archive, nearest.revision))
  if (nearest && past) return marked(past, nearest)
  for (const backup of archive.earlierBackups) {
    const mark = markBefore(marksOf([backup]), timeMs)
    if (mark !== undefined) return marked(await readBackup(session, backup, undefined, search), mark)
  }
  if (best === undefined) throw timeUnknown(search, timeMs, archive)
  return marked(await atRevision(search, best.revision), best)
}

async function fromHistory({ session, member, range, newSpool }: Search, revision: number): Promise<Past | undefined> {
  const spool = await task(
    session.emit,
    { id: 'history', what: `look for revision ${revision} in etcd's history` },
    () => readRevision(member.kv, range, revision, newSpool()),
  )
  return spool && { spool, source: { kind: 'history', revision, name: null, knownAt: null } }
}

async function fromArchive(search: Search, { backups, journal }: Archive, revision: number): Promise<Past | undefined> {
  const base = baseFor(revision, backups, journal.spans)
  if (base === undefined) return undefined
  const { spool, source } = await readBackup(search.session, base, undefined, search)
  if (base.revision === revision) return { spool, source }
  await task(search.session.emit, { id: 'journal', what: `read the journal up to revision ${revision}` }, async () => {
    for await (const events of journal.events(base.revision + 1, revision))
      for (const event of events.filter(({ key }) => isInRange(search.range, key)))
        if (event.type === 'put') spool.put(event)
        else spool.delete(event.key)
  })
  return { spool, source: { ...source, kind: 'journal', revision } }
}

/** The first backup after a revision still has it, unless etcd had compacted it before. */
async function fromLaterBackup(search: Search, { backups }: Archive, revision: number): Promise<Past | undefined> {
  const later = backups.findLast((backup) => backup.revision > revision)
  try {
    return later && (await readBackup(search.session, later, revision, search))
  } catch (error) {
    if (error instanceof NotInSnapshot) return undefined
    throw error
  }
}
