import { exitCode, usageError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { isInSet, type KeyEvent } from '#etcd/kv/model.ts'
import { timesAround, type Moment, type TimeMark } from '#etcd/moment.ts'
import { withRecordedSession } from '#features/history/api.ts'
import { generationOf, markOfTime, timeUnknown, type PastKeySearch } from '#features/past/api.ts'
import type { CommonOptions } from '#session/options.ts'
import { toExitCode } from '#session/print-error.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { keyText } from '../key-text.ts'
import { deletionsIn, namespaceEvents, type NamespaceEvent } from '../kubernetes/deletions.ts'
import { kubernetesObject } from '../kubernetes/label.ts'
import { keyAt, objectLocation, rootArguments } from '../kubernetes/layout.ts'
import { mistypedAdvice } from '../kubernetes/mistyped.ts'
import { terminatingNamespaces } from '../kubernetes/namespace.ts'
import { withMember } from '../member.ts'
import { prefixAdvice } from '../mistyped-prefix.ts'
import { sleepIn } from '../restore/quiet.ts'
import { limitOf, momentIn, selectionOf, type Selection, type SelectionOptions } from '../selection.ts'
import { actionsOf, openEnd } from './actions.ts'
import { minKeysOfLargeChange, mostTelling, withBursts, withRepeats, type KeyChange } from './changes.ts'
import { ChangeCollector } from './collector.ts'
import { readWhileInProgress } from './follow.ts'
import { readLog, defaultSearchedRevisions } from './read.ts'
import { logText, type ChangeJson, type KeysLogJson } from './text.ts'

export interface LogOptions extends CommonOptions, SelectionOptions {
  since?: string
  limit?: string
}

type LogSearch = Selection & Pick<PastKeySearch, 'session' | 'member'>

/** `keys log`: lists the changes of the keys with the prefix `text`, and the command that undoes each deletion. */
export function keysLog(text: string, options: LogOptions): Promise<ExitCode> {
  return toExitCode(options, () => {
    const selection = selectionOf(text, options)
    const since = momentIn(options.since, '--since')
    const limit = limitOf(options.limit, 20)
    return withRecordedSession({ command: 'keys log', stdout: 'answer' }, options, async (session) => {
      const log = await withMember(session, (member) => readKeysLog({ ...selection, session, member }, since, limit))
      session.answer(
        `${options.json === true ? JSON.stringify(log) : logText(log, selection.args, await loadColorsFor('stdout'))}\n`,
      )
      return exitCode.done
    })
  })
}

/**
 * Reads the changes since a moment, and summarizes them in two lists. `changes` has a row for each revision or burst of
 * revisions. `actions` groups the deletions that belong together, such as those of one `kubectl delete`.
 */
async function readKeysLog(search: LogSearch, since: Moment | undefined, limit: number): Promise<KeysLogJson> {
  const { session, member, prefix } = search
  const timeline = await member.timeline()
  // Revision 1 is the empty cluster.
  const from = Math.max(2, await firstRevision(search, since))
  const collector: ChangeCollector = new ChangeCollector(search)
  const namespaceChanges: NamespaceEvent[] = []
  const collectEvents = (events: KeyEvent[]): void => {
    collector.add(events)
    for (const event of namespaceEvents(events)) namespaceChanges.push(event)
  }
  const missing = await readLog(search, { from, to: member.revision }, collectEvents)
  // If Kubernetes may still be deleting selected keys, keep reading, so that the whole action is listed.
  const { newest: to, isQuiet } = await readWhileInProgress(
    { ...member, emit: session.emit, sleep: sleepIn(session) },
    (newest) => openEnd(collector.history, search, newest),
    collectEvents,
  )
  const { changes, history } = collector
  // The journal is the hosts' own record of changes. If some hosts could not be read, theirs may have the missing
  // revisions.
  if (missing.length > 0 && timeline.present.journal.notAsked.length > 0)
    session.emit({
      type: 'warning',
      message: `the journal may have the compacted revisions${timeline.unreadHostsText}`,
    })
  if (changes.length === 0) await warnOfMistyping(search, namespaceChanges, collector.directories)
  await warnOfOldMarks(search, namespaceChanges)
  // Kubernetes deletes a namespace by first marking it as Terminating. That write, the mark, gets a row of its own, and
  // is left out of the other rows.
  const namespaceMarks = deletionMarks(search, namespaceChanges, changes)
  const markRevisions = new Set(namespaceMarks.map((mark) => mark.from))
  const allRows = withBursts(
    withRepeats(changes).filter((change) => change.count > 1 || !markRevisions.has(change.from)),
    prefix.length,
  )
  const topRows = mostTelling(allRows, limit)
  const shown = [...namespaceMarks, ...topRows].toSorted((a, b) => a.from - b.from)
  // Heartbeats are keys that a client writes all the time, or that expire by themselves.
  const firstDeletion = changes.find(({ kind, isHeartbeat }) => kind === 'deleted' && isHeartbeat !== true)
  // etcd's history has no times. Take them from backups and the journal, and from Kubernetes objects.
  const savedTimes = await timeline.marks({ from: Math.min(shown[0]?.from ?? to, firstDeletion?.from ?? to), to })
  const knownTimes = [...savedTimes, ...history.marks]
  const {
    actions,
    actionsNotListed,
    covered: revisionsInActions,
  } = actionsOf(collector, {
    selection: search,
    saved: savedTimes,
    newest: to,
    isQuiet,
    limit,
  })
  const rowsAsJson = shown.map((change) => ({
    ...changeJson(change, knownTimes, search.root),
    isInAction: revisionsInActions.has(change.from),
  }))
  // A restore from a snapshot makes the revision jump.
  const restores = timeline.jumps.filter((jump) => jump.to >= from).toReversed()
  return {
    v: 1,
    type: 'keys-log',
    from,
    to,
    missing,
    restores,
    actions,
    actionsNotListed,
    changes: rowsAsJson,
    notListed: allRows.length - topRows.length,
  }
}

async function warnOfMistyping(
  search: LogSearch,
  events: readonly NamespaceEvent[],
  keys: Iterable<string>,
): Promise<void> {
  const { session, namespace } = search
  const advice = await (namespace === undefined
    ? prefixAdvice(search, keys)
    : mistypedAdvice(search, namespace, events))
  const subject = namespace === undefined ? 'no key has this prefix' : `there is no namespace ${namespace}`
  const message = `${subject}, neither now nor in the searched revisions`
  if (advice !== undefined) session.emit({ type: 'warning', message, next: [advice] })
}

/** Warns of Terminating namespaces whose mark is older than the searched revisions, as a deletion can hang for long. */
async function warnOfOldMarks(search: LogSearch, events: readonly NamespaceEvent[]): Promise<void> {
  const seenInLog = new Set(events.filter(({ root }) => root === search.root).map(({ namespace }) => namespace))
  for (const namespace of (await terminatingNamespaces(search)).filter((name) => !seenInLog.has(name)).slice(0, 10))
    search.session.emit({
      type: 'warning',
      code: 'namespace-terminating',
      message: `the namespace ${namespace} was marked for deletion before the searched revisions, and is still Terminating`,
      next: [`to cancel its deletion: ${suggest`keys restore --namespace ${namespace} ${rootArguments(search.root)}`}`],
    })
}

/**
 * The rows for the writes that have marked a namespace for deletion. A mark is listed if the key of its namespace is
 * selected, or if a selected key in that namespace was deleted after it.
 */
function deletionMarks(
  selection: Selection,
  events: readonly NamespaceEvent[],
  changes: readonly KeyChange[],
): KeyChange[] {
  const deletions = changes.filter(({ kind }) => kind === 'deleted')
  const lastDeletions = new Map(
    deletions.map(({ common, to }) => [objectLocation(selection.root, Buffer.from(common, 'latin1'))?.namespace, to]),
  )
  return deletionsIn(events).flatMap(({ root, namespace, revision, state }): KeyChange[] => {
    const key = keyAt(root, `namespaces/${namespace}`)
    const isCause = root === selection.root && (lastDeletions.get(namespace) ?? 0) > revision
    if (state !== 'marked' || !(isCause || isInSet(selection, key))) return []
    return [{ kind: 'changed', from: revision, to: revision, count: 1, common: key.toString('latin1'), isMark: true }]
  })
}

async function firstRevision(search: LogSearch, since: Moment | undefined): Promise<number> {
  const { member, args } = search
  const timeline = await member.timeline()
  if (since === undefined) return timeline.lastRevisions(defaultSearchedRevisions, member.revision).from
  if (since.kind === 'revision') {
    if (since.revision <= member.revision) return since.revision
    throw usageError(`the cluster has not reached revision ${since.revision}; its newest is ${member.revision}`)
  }
  const generation = generationOf(timeline, since)
  // Use only times of this cluster and of those that it was restored from. Revisions of other clusters are unrelated.
  if (!timeline.lineage.includes(generation)) throw timeUnknown(args, since.timeMs, timeline)
  return (await markOfTime(search, generation, since)).revision + 1
}

/**
 * One row of `changes`. `common` is the prefix that all its keys share, and `root` the prefix of all keys of
 * Kubernetes.
 */
export function changeJson(
  { kind, from, to, count, common, isMark, isHeartbeat }: KeyChange,
  knownTimes: readonly TimeMark[],
  root?: string,
): Omit<ChangeJson, 'isInAction'> {
  const key = Buffer.from(common, 'latin1')
  return {
    change: kind,
    from,
    to,
    revisionBefore: from - 1,
    count,
    isLarge: count >= minKeysOfLargeChange,
    isDeletionMark: isMark === true,
    isHeartbeat: isHeartbeat === true,
    key: keyText(key),
    kubernetes: (count === 1 && kubernetesObject(key, undefined, root)) || null,
    ...timesAround(knownTimes, from, to),
  }
}
