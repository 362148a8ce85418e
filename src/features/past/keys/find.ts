import { refusedError, usageError, type DeployError } from '#base/errors.ts'
import { suggest, type Suggestion } from '#base/suggest.ts'
import { task } from '#engine/task.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { isInSet } from '#etcd/kv/model.ts'
import { timesAround, timeText, type Moment, type TimeMark } from '#etcd/moment.ts'
import { reachFrom } from '#features/journal/api.ts'
import { memberList } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { generationAt, warnOfOtherGeneration, type ClusterGeneration } from '../generations.ts'
import { baseFor, findMarkAt, readTimeMarks, warnOfGap } from '../moments.ts'
import type { Past, WantedPast } from './model.ts'
import { shareNoMember } from './origin.ts'
import { NotInSnapshot, readBackup, readFrom } from './snapshot.ts'
import { readRevision, type KeysToSpool } from './spools.ts'
import type { Timeline } from './timeline.ts'

/** A connection to a member of the running cluster. */
export interface Serving {
  kv: KvClient
  clusterId: string
  /** The newest revision at the time of the connection. */
  revision: number
  observed: ObservedState
  /** Reads the backups and journals from the hosts at the first call, and caches them. */
  timeline(): Promise<Timeline>
}

export interface PastKeySearch extends KeysToSpool {
  session: Session
  member: Serving
  /** The arguments that select the same keys in a suggested command. */
  args: Suggestion
  /** Finds the times of revisions around `timeMs` from timestamps in the values, as Kubernetes objects have them. */
  marksInValues?: (kv: KvClient, timeMs: number) => Promise<TimeMark[]>
}

/**
 * Copies the keys as they were at a time, at a revision or in a snapshot into a temporary file on the controller (a
 * spool), where no compaction can take them away. Uses the cheapest source that has them: etcd's own history, a backup
 * with the journal (the saved log of later writes), or the history inside a later backup.
 */
export async function findPast(search: PastKeySearch, wanted: WantedPast): Promise<Past> {
  if (wanted.kind === 'from') return fromNamed(search, wanted)
  if (wanted.kind === 'time') return atTime(search, wanted)
  const past = await atRevision(search, wanted.revision)
  if (past !== undefined) return past
  const timeline = await search.member.timeline()
  throw notRestorableError(timeline, generationOf(timeline, wanted), wanted.revision)
}

/** Like `findPast` for a revision, but returns undefined if no source has it. */
export async function atRevision(search: PastKeySearch, revision: number): Promise<Past | undefined> {
  const { session, member } = search
  const inHistory = revision <= member.revision ? await fromHistory(search, revision) : undefined
  if (inHistory !== undefined) return inHistory
  const timeline = await member.timeline()
  const generation = generationOf(timeline, { kind: 'revision', revision })
  if (generation === timeline.present && revision > member.revision)
    throw usageError(`the cluster has not reached revision ${revision}; its newest is ${member.revision}`)
  warnOfOtherGeneration(session, generation, timeline.present)
  return (await fromBackupAndJournal(search, generation, revision)) ?? fromLaterBackup(search, generation, revision)
}

/**
 * Each restore begins a new generation of the cluster, with a new ID and its own backups (the newest first) and
 * journal. Returns the one that served at a moment.
 */
export function generationOf({ generations, present }: Timeline, moment: Moment): ClusterGeneration {
  return generationAt(generations, moment, present.clusterId) ?? present
}

/**
 * etcd's revisions have no times, so times come from marks: known pairs of a time and a revision. Returns the
 * generation's last mark before `moment`, and prints how certain it is.
 */
export async function markOfTime(
  { session, member, args, marksInValues }: Pick<PastKeySearch, 'session' | 'member' | 'args' | 'marksInValues'>,
  generation: ClusterGeneration,
  moment: Extract<Moment, { kind: 'time' }>,
): Promise<NonNullable<Awaited<ReturnType<typeof findMarkAt>>>> {
  const timeline = await member.timeline()
  const marksFromValues = generation === timeline.present ? await marksInValues?.(member.kv, moment.timeMs) : []
  const mark = await findMarkAt(session, generation, moment, marksFromValues)
  if (mark === undefined) throw timeUnknown(args, moment.timeMs, timeline)
  return mark
}

export function timeUnknown(args: Suggestion, timeMs: number, { unreadHostsText }: Timeline): DeployError {
  return refusedError({
    code: 'time-unknown',
    message: `no revision is known for ${timeText(timeMs)}: etcd's history has no times, and the cluster of that time has no older backup or journal${unreadHostsText}`,
    next: [
      `find the revision before the change: ${suggest`keys log ${args}`}`,
      'then give that revision instead of the time',
    ],
  })
}

/**
 * Reads the keys from the backup or file that the user names. If it has no member in common with the cluster, this only
 * warns, because a restore also gives all members new IDs.
 */
async function fromNamed(search: PastKeySearch, wanted: Extract<WantedPast, { kind: 'from' }>): Promise<Past> {
  const { session, member } = search
  const past = await readFrom(session, wanted, search)
  const presentMemberIds = (memberList(member.observed) ?? []).map(({ id }) => id)
  if (shareNoMember(past.memberIds ?? [], presentMemberIds))
    session.emit({
      type: 'warning',
      message: `${wanted.from} has no member in common with ${session.cluster.name}: it is from another cluster, or this one was restored or got all new members since then`,
      next: ['check that this is the snapshot and the inventory that you mean'],
    })
  return past
}

async function atTime(search: PastKeySearch, moment: Extract<Moment, { kind: 'time' }>): Promise<Past> {
  const { session, member } = search
  const timeline = await member.timeline()
  const generation = generationOf(timeline, moment)
  const mark = await markOfTime(search, generation, moment)
  warnOfOtherGeneration(session, generation, timeline.present)
  const { revision } = mark
  const exact =
    (generation === timeline.present ? await fromHistory(search, revision) : undefined) ??
    (await fromBackupAndJournal(search, generation, revision)) ??
    (await fromLaterBackup(search, generation, revision))
  if (exact !== undefined) {
    const source = { ...exact.source, knownAt: new Date(mark.timeMs).toISOString() }
    return { ...exact, gap: mark.gap, earlyMs: mark.isExact ? 0 : moment.timeMs - mark.timeMs, source }
  }

  // No source has the exact revision, because the journal has a gap before it. Use the last revision before the gap.
  const base = generation.backups.find((backup) => backup.revision < revision)
  const past =
    base && (await fromBackupAndJournal(search, generation, reachFrom(generation.journal.spans, base.revision)))
  if (past === undefined) throw notRestorableError(timeline, generation, revision)
  const lastBeforeGap = past.source.revision
  const gap = await warnOfGap(session, generation, lastBeforeGap)
  const { after: knownAt } = timesAround(
    await readTimeMarks(generation, { from: lastBeforeGap, to: lastBeforeGap }),
    lastBeforeGap + 1,
  )
  return { ...past, gap, source: { ...past.source, knownAt } }
}

function notRestorableError(
  { present, unreadHostsText }: Timeline,
  generation: ClusterGeneration,
  revision: number,
): DeployError {
  const base = generation.backups.find((backup) => backup.revision < revision)
  const reason =
    generation === present
      ? `etcd has compacted revision ${revision}`
      : `revision ${revision} is of the cluster ${generation.clusterId}`
  return refusedError({
    code: 'moment-not-restorable',
    message: `${reason}, and no backup or journal has it${unreadHostsText}`,
    next:
      base === undefined
        ? 'if you have a snapshot, give it with --from FILE instead of --revision'
        : `the last one before it that is kept: --revision ${reachFrom(generation.journal.spans, base.revision)}`,
  })
}

async function fromHistory(search: PastKeySearch, revision: number): Promise<Past | undefined> {
  const { session, member } = search
  const spool = await task(
    session.emit,
    { id: 'history', what: `look for revision ${revision} in etcd's history` },
    (_, onKey) => readRevision(member.kv, { ...search, onKey }, revision),
  )
  return spool && { spool, source: { kind: 'history', revision, name: null, knownAt: null } }
}

async function fromBackupAndJournal(
  search: PastKeySearch,
  { backups, journal }: ClusterGeneration,
  revision: number,
): Promise<Past | undefined> {
  const base = baseFor(revision, backups, journal.spans)
  if (base === undefined) return undefined
  const { spool, source } = await readBackup(search.session, base, undefined, search)
  if (base.revision === revision) return { spool, source }
  await task(search.session.emit, { id: 'journal', what: `read the journal up to revision ${revision}` }, async () => {
    for await (const events of journal.events(base.revision + 1, revision))
      for (const event of events.filter(({ key }) => isInSet(search, key)))
        if (event.type === 'put') spool.put(event)
        else spool.delete(event.key)
  })
  return { spool, source: { ...source, kind: 'journal', revision } }
}

/** Reads a revision from the history in the next backup. Returns undefined if etcd had compacted it by then. */
async function fromLaterBackup(
  search: PastKeySearch,
  { backups }: ClusterGeneration,
  revision: number,
): Promise<Past | undefined> {
  const later = backups.findLast((backup) => backup.revision > revision)
  try {
    return later && (await readBackup(search.session, later, revision, search))
  } catch (error) {
    if (error instanceof NotInSnapshot) return undefined
    throw error
  }
}
