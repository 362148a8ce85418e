import { exitCode, usageError, type ExitCode } from '#base/errors.ts'
import { isInSet } from '#etcd/kv/model.ts'
import { pastTime, timesAround, type Moment, type TimeMark } from '#etcd/moment.ts'
import { eraOf, markAt, timeUnknown, type Search } from '#features/past/api.ts'
import type { CommonOptions } from '#session/options.ts'
import { toExitCode } from '#session/print-error.ts'
import { withSession } from '#session/session.ts'
import { colorsOf } from '#ui/colors.ts'
import { keyText } from '../key-text.ts'
import { deletionsIn, namespaceEvents, type NamespaceEvent } from '../kubernetes/deletions.ts'
import { kubernetesObject } from '../kubernetes/label.ts'
import { keyAt, placeOf } from '../kubernetes/layout.ts'
import { mistypedAdvice } from '../kubernetes/mistyped.ts'
import { withMember } from '../member.ts'
import { limitOf, selectionOf, type Selection, type SelectionOptions } from '../selection.ts'
import { changesIn, largeKeys, mostTelling, withBursts, type Change } from './changes.ts'
import { readLog, usualRevisions } from './read.ts'
import { logText, type ChangeJson, type KeysLogJson } from './text.ts'

export interface LogOptions extends CommonOptions, SelectionOptions {
  since?: string
  limit?: string
}

type LogSearch = Selection & Pick<Search, 'session' | 'member'>

export function keysLog(text: string, options: LogOptions): Promise<ExitCode> {
  return toExitCode(options, () => {
    const [selection, since, limit] = [selectionOf(text, options), sinceOf(options.since), limitOf(options.limit, 20)]
    return withSession({ command: 'keys log', stdout: 'answer' }, options, async (session) => {
      const log = await withMember(session, (member) => logOf({ ...selection, session, member }, since, limit))
      session.answer(
        `${options.json === true ? JSON.stringify(log) : logText(log, selection.args, await colorsOf('stdout'))}\n`,
      )
      return exitCode.done
    })
  })
}

async function logOf(search: LogSearch, since: Moment | undefined, limit: number): Promise<KeysLogJson> {
  const { session, member, prefix, namespace } = search
  const timeline = await member.timeline()
  // Revision 1 is the empty cluster.
  const [from, to] = [Math.max(2, await firstRevision(search, since)), member.revision]
  const [changes, ofNamespaces]: [Change[], NamespaceEvent[]] = [[], []]
  const missing = await readLog(search, { from, to }, (events) => {
    for (const change of changesIn(events.filter(({ key }) => isInSet(search, key)))) changes.push(change)
    for (const event of namespaceEvents(events)) ofNamespaces.push(event)
  })
  if (missing.length > 0 && timeline.present.journal.notAsked.length > 0)
    session.emit({ type: 'warning', message: `the journal may have the compacted revisions${timeline.doubt}` })
  const advice = changes.length === 0 && namespace && (await mistypedAdvice(search, namespace, ofNamespaces))
  if (advice) {
    const message = `there is no namespace ${namespace}, neither now nor in the searched revisions`
    session.emit({ type: 'warning', message, next: [advice] })
  }
  const deletions = deletionMarks(search, ofNamespaces, changes)
  const marking = new Set(deletions.map((mark) => mark.from))
  const all = withBursts(
    changes.filter((change) => change.count > 1 || !marking.has(change.from)),
    prefix.length,
  )
  const telling = mostTelling(all, limit)
  const shown = [...deletions, ...telling].toSorted((a, b) => a.from - b.from)
  const marks = await timeline.marks({ from: shown[0]?.from ?? to, to })
  const listed = shown.map((change) => changeJson(change, marks, search.root))
  const restores = timeline.jumps.filter((jump) => jump.to >= from).toReversed()
  return {
    v: 1,
    type: 'keys-log',
    from,
    to,
    missing,
    restores,
    changes: listed,
    notListed: all.length - telling.length,
  }
}

/** The marks of the namespaces that are selected, or in which a selected key was deleted after the mark. */
function deletionMarks(selection: Selection, events: readonly NamespaceEvent[], changes: readonly Change[]): Change[] {
  const deletions = changes.filter(({ kind }) => kind === 'deleted')
  const lastDeletions = new Map(
    deletions.map(({ common, to }) => [placeOf(selection.root, Buffer.from(common, 'latin1'))?.namespace, to]),
  )
  return deletionsIn(events).flatMap(({ root, namespace, revision, state }): Change[] => {
    const key = keyAt(root, `namespaces/${namespace}`)
    const isCause = root === selection.root && (lastDeletions.get(namespace) ?? 0) > revision
    if (state !== 'marked' || !(isCause || isInSet(selection, key))) return []
    return [{ kind: 'changed', from: revision, to: revision, count: 1, common: key.toString('latin1'), isMark: true }]
  })
}

async function firstRevision({ session, member, args }: LogSearch, since: Moment | undefined): Promise<number> {
  const timeline = await member.timeline()
  if (since === undefined) return timeline.lastRevisions(usualRevisions, member.revision).from
  if (since.kind === 'revision') {
    if (since.revision <= member.revision) return since.revision
    throw usageError(`the cluster has not reached revision ${since.revision}; its newest is ${member.revision}`)
  }
  const era = eraOf(timeline, since)
  // Use only times of this cluster and of those that it was restored from. Revisions of other clusters are unrelated.
  const mark = timeline.line.includes(era) ? await markAt(session, era, since) : undefined
  if (mark === undefined) throw timeUnknown(args, since.timeMs, timeline)
  return mark.revision + 1
}

function sinceOf(text: string | undefined): Moment | undefined {
  if (text === undefined) return undefined
  if (/^\d{1,15}$/.test(text)) return { kind: 'revision', revision: Number(text) }
  return pastTime(text, '--since', Date.now())
}

export function changeJson(
  { kind, from, to, count, common, isMark }: Change,
  marks: readonly TimeMark[],
  root?: string,
): ChangeJson {
  const key = Buffer.from(common, 'latin1')
  return {
    change: kind,
    from,
    to,
    revisionBefore: from - 1,
    count,
    isLarge: count >= largeKeys,
    isDeletionMark: isMark === true,
    key: keyText(key),
    kubernetes: (count === 1 && kubernetesObject(key, undefined, root)) || null,
    ...timesAround(marks, from, to),
  }
}
