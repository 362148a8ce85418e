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
import { eraAt, warnOfOtherEra, type Era } from '../eras.ts'
import { baseFor, markAt, marksOf, warnOfGap } from '../moments.ts'
import type { Past, Wanted } from './model.ts'
import { shareNoMember } from './origin.ts'
import { NotInSnapshot, readBackup, readFrom } from './snapshot.ts'
import { readRevision, type KeysToSpool } from './spools.ts'
import type { Timeline } from './timeline.ts'

/** A connection to the cluster that serves. */
export interface Serving {
  kv: KvClient
  clusterId: string
  /** The newest revision at the time of the connection. */
  revision: number
  observed: ObservedState
  /** Asks the hosts at its first call. */
  timeline(): Promise<Timeline>
}

export interface Search extends KeysToSpool {
  session: Session
  member: Serving
  /** The arguments that select the same keys in a suggested command. */
  args: Suggestion
  /** Finds marks around a time in the values of etcd's history. */
  marksInValues?: (kv: KvClient, timeMs: number) => Promise<TimeMark[]>
}

/**
 * Copies the keys of a moment to the controller, from the cheapest source that has them. Afterwards no compaction can
 * take them away.
 */
export async function findPast(search: Search, wanted: Wanted): Promise<Past> {
  if (wanted.kind === 'from') return fromNamed(search, wanted)
  if (wanted.kind === 'time') return atTime(search, wanted)
  const past = await atRevision(search, wanted.revision)
  if (past !== undefined) return past
  const timeline = await search.member.timeline()
  throw notKept(timeline, eraOf(timeline, wanted), wanted.revision)
}

/** Returns undefined if no source has the revision. */
export async function atRevision(search: Search, revision: number): Promise<Past | undefined> {
  const { session, member } = search
  const kept = revision <= member.revision ? await fromHistory(search, revision) : undefined
  if (kept !== undefined) return kept
  const timeline = await member.timeline()
  const era = eraOf(timeline, { kind: 'revision', revision })
  if (era === timeline.present && revision > member.revision)
    throw usageError(`the cluster has not reached revision ${revision}; its newest is ${member.revision}`)
  warnOfOtherEra(session, era, timeline.present)
  return (await fromArchive(search, era, revision)) ?? fromLaterBackup(search, era, revision)
}

export function eraOf({ eras, present }: Timeline, moment: Moment): Era {
  return eraAt(eras, moment, present.clusterId) ?? present
}

/** Finds the last revision of an era that is known to be earlier than a time, and prints how certain it is. */
export async function markOfTime(
  { session, member, args, marksInValues }: Pick<Search, 'session' | 'member' | 'args' | 'marksInValues'>,
  era: Era,
  moment: Extract<Moment, { kind: 'time' }>,
): Promise<NonNullable<Awaited<ReturnType<typeof markAt>>>> {
  const timeline = await member.timeline()
  const ofValues = era === timeline.present ? await marksInValues?.(member.kv, moment.timeMs) : []
  const mark = await markAt(session, era, moment, ofValues)
  if (mark === undefined) throw timeUnknown(args, moment.timeMs, timeline)
  return mark
}

export function timeUnknown(args: Suggestion, timeMs: number, { doubt }: Timeline): DeployError {
  return refusedError({
    code: 'time-unknown',
    message: `no revision is known for ${timeText(timeMs)}: etcd's history has no times, and the cluster of that time has no older backup or journal${doubt}`,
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

async function atTime(search: Search, moment: Extract<Moment, { kind: 'time' }>): Promise<Past> {
  const { session, member } = search
  const timeline = await member.timeline()
  const era = eraOf(timeline, moment)
  const mark = await markOfTime(search, era, moment)
  warnOfOtherEra(session, era, timeline.present)
  const { revision } = mark
  const exact =
    (era === timeline.present ? await fromHistory(search, revision) : undefined) ??
    (await fromArchive(search, era, revision)) ??
    (await fromLaterBackup(search, era, revision))
  if (exact !== undefined) {
    const source = { ...exact.source, knownAt: new Date(mark.timeMs).toISOString() }
    return { ...exact, gap: mark.gap, earlyMs: mark.isExact ? 0 : moment.timeMs - mark.timeMs, source }
  }

  // The journal has a gap between the last backup and that mark.
  const base = era.backups.find((backup) => backup.revision < revision)
  const past = base && (await fromArchive(search, era, reachFrom(era.journal.spans, base.revision)))
  if (past === undefined) throw notKept(timeline, era, revision)
  const end = past.source.revision
  const gap = await warnOfGap(session, era, end)
  const { after: knownAt } = timesAround(await marksOf(era, { from: end, to: end }), end + 1)
  return { ...past, gap, source: { ...past.source, knownAt } }
}

function notKept({ present, doubt }: Timeline, era: Era, revision: number): DeployError {
  const base = era.backups.find((backup) => backup.revision < revision)
  const gone =
    era === present
      ? `etcd has compacted revision ${revision}`
      : `revision ${revision} is of the cluster ${era.clusterId}`
  return refusedError({
    code: 'moment-not-restorable',
    message: `${gone}, and no backup or journal has it${doubt}`,
    next:
      base === undefined
        ? 'if you have a snapshot, give it with --from FILE instead of --revision'
        : `the last one before it that is kept: --revision ${reachFrom(era.journal.spans, base.revision)}`,
  })
}

async function fromHistory(search: Search, revision: number): Promise<Past | undefined> {
  const { session, member } = search
  const spool = await task(
    session.emit,
    { id: 'history', what: `look for revision ${revision} in etcd's history` },
    (_, onKey) => readRevision(member.kv, { ...search, onKey }, revision),
  )
  return spool && { spool, source: { kind: 'history', revision, name: null, knownAt: null } }
}

async function fromArchive(search: Search, { backups, journal }: Era, revision: number): Promise<Past | undefined> {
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

/** The first backup after a revision still has it, unless etcd had compacted it before. */
async function fromLaterBackup(search: Search, { backups }: Era, revision: number): Promise<Past | undefined> {
  const later = backups.findLast((backup) => backup.revision > revision)
  try {
    return later && (await readBackup(search.session, later, revision, search))
  } catch (error) {
    if (error instanceof NotInSnapshot) return undefined
    throw error
  }
}
