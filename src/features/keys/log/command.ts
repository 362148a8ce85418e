import { exitCode, refusedError, usageError, type ExitCode } from '../../../base/errors.ts'
import { task } from '../../../engine/task.ts'
import { markBefore, pastTime, type Moment, type TimeMark } from '../../../etcd/moment.ts'
import { confirmedOr } from '../../../session/confirm.ts'
import { namedInventory, type CommonOptions } from '../../../session/options.ts'
import { toExitCode } from '../../../session/print-error.ts'
import { withSession } from '../../../session/session.ts'
import { colorsOf } from '../../../ui/colors.ts'
import { countText } from '../../../ui/units.ts'
import { mostRevisionsBehind, notAskedText } from '../../journal/api.ts'
import { keyText } from '../key-text.ts'
import { kubernetesObject } from '../kubernetes.ts'
import { withMember } from '../member.ts'
import { marksOf, readArchive } from '../past/archive.ts'
import { timeUnknown, type Search } from '../past/find.ts'
import { limitOf, selectionArguments, selectionOf } from '../selection.ts'
import { largeKeys, mostTelling, withBursts, type Change } from './changes.ts'
import { readChanges } from './read.ts'
import { logText, type ChangeJson, type KeysLogJson } from './text.ts'

export interface LogOptions extends CommonOptions {
  exact?: true
  since?: string
  limit?: string
}

/** For each 1,000 revisions that a watch is behind, the member reads all later ones again. So a long history is read only on request. */
const usualRevisions = 50_000

export function keysLog(text: string, options: LogOptions): Promise<ExitCode> {
  return toExitCode(options, () => {
    const [selection, since, limit] = [selectionOf(text, options), sinceOf(options.since), limitOf(options.limit, 20)]
    return withSession({ command: 'keys log', stdout: 'answer' }, options, async (session) => {
      const log = await withMember(session, (member) =>
        readLog({ ...selection, session, options, member }, since, limit),
      )
      const named = `${selectionArguments(selection)}${namedInventory(options)}`
      session.answer(`${options.json === true ? JSON.stringify(log) : logText(log, named, await colorsOf('stdout'))}\n`)
      return exitCode.done
    })
  })
}

async function readLog(
  search: Omit<Search, 'newSpool'>,
  since: Moment | undefined,
  limit: number,
): Promise<KeysLogJson> {
  const { session, member, range, prefix } = search
  const archive = await readArchive(session, member.clusterId)
  const { backups, journal } = archive
  const to = member.revision
  let first = since?.kind === 'revision' ? since.revision : to - usualRevisions + 1
  if (since?.kind === 'revision' && first > to)
    throw usageError(`the cluster has not reached revision ${first}; its newest is ${to}`)
  if (since?.kind === 'time') {
    const mark = markBefore([...marksOf(backups), ...(await journal.marks(since))], since.timeMs)
    if (mark === undefined) throw timeUnknown(search, since.timeMs, archive)
    first = mark.revision + 1
  }
  // Revision 1 is the empty cluster.
  const from = Math.max(2, first)
  const { changes, missing } = await task(session.emit, { id: 'log', what: 'read the changes' }, () =>
    readChanges({ kv: member.kv, journal, confirmStall: (begin) => confirmStall(search, begin) }, range, { from, to }),
  )
  if (missing.length > 0 && journal.notAsked.length > 0)
    session.emit({
      type: 'warning',
      message: `the journal may have the compacted revisions${notAskedText(journal.notAsked)}`,
    })
  const all = withBursts(changes, prefix.length)
  const shown = mostTelling(all, limit)
  const marks = [...marksOf(backups), ...(await journal.marks({ from: shown[0]?.from ?? to, to }))]
  const listed = shown.map((change) => changeJson(change, marks))
  return { v: 1, type: 'keys-log', from, to, missing, changes: listed, notListed: all.length - shown.length }
}

function confirmStall(search: Omit<Search, 'newSpool'>, from: number): Promise<void> {
  const { session, member, options } = search
  const risk = `${countText(member.revision - from + 1, 'revision')} from etcd's history, which can stall the writes of a member for minutes`
  // Half the limit leaves time to run this command in a busy cluster.
  const shorter = `etcd-deploy keys log${selectionArguments(search)} --since ${member.revision - mostRevisionsBehind / 2}`
  const next = [`for a shorter search: ${shorter}${namedInventory(options)}`, 'to accept the stall, add --yes']
  const refusal = refusedError({ code: 'history-too-long', message: `the search would read ${risk}`, next })
  return confirmedOr(session.ask, { question: `Read ${risk}?`, flag: '--yes' }, refusal)
}

function sinceOf(text: string | undefined): Moment | undefined {
  if (text === undefined) return undefined
  if (/^\d{1,15}$/.test(text)) return { kind: 'revision', revision: Number(text) }
  return { kind: 'time', timeMs: pastTime(text, '--since', Date.now()) }
}

export function changeJson({ kind, from, to, count, common }: Change, marks: readonly TimeMark[]): ChangeJson {
  const key = Buffer.from(common, 'latin1')
  let [afterMs, beforeMs] = [-Infinity, Infinity]
  for (const { revision, timeMs } of marks) {
    if (revision < from) afterMs = Math.max(afterMs, timeMs)
    if (revision >= to) beforeMs = Math.min(beforeMs, timeMs)
  }
  const timeOf = (timeMs: number): string | null => (Number.isFinite(timeMs) ? new Date(timeMs).toISOString() : null)
  return {
    change: kind,
    from,
    to,
    revisionBefore: from - 1,
    count,
    isLarge: count >= largeKeys,
    key: keyText(key),
    kubernetes: (count === 1 && kubernetesObject(key)) || null,
    after: timeOf(afterMs),
    before: timeOf(beforeMs),
  }
}
