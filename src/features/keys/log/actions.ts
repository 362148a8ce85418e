import { words } from '#base/suggest.ts'
import { isInSet } from '#etcd/kv/model.ts'
import { timesAround, type TimeMark } from '#etcd/moment.ts'
import type { Span } from '#features/journal/api.ts'
import { keyText } from '../key-text.ts'
import { actionsIn, type Action, type Deletion, type History } from '../kubernetes/actions.ts'
import { identityOf } from '../kubernetes/items.ts'
import { printableName, type KubernetesObject } from '../kubernetes/label.ts'
import { keyAt, namespaceName } from '../kubernetes/layout.ts'
import { recordedRelease } from '../kubernetes/links.ts'
import { selectionOf, type Selection } from '../selection.ts'
import { mostTelling, type KeyChange } from './changes.ts'
import type { ChangeCollector } from './collector.ts'
import { joinDeletions, pausesByTicks, pausesByTime } from './pauses.ts'

/**
 * An action is a series of deletions without a pause, as from one command of a user. `from` and `to` are the revisions
 * at which its first and its last deletion began.
 */
export interface ActionJson extends Span {
  count: number
  /** The key, or the beginning that all keys have. Bytes that are not printable are written as `\xHH`. */
  key: string
  /** Nothing shows that the client has ended, so `command` has no `--until`. */
  isInProgress: boolean
  /** The arguments of etcd-deploy that undo it. */
  command: string[]
  kubernetes: {
    first: KubernetesObject
    /** The Helm release that the action has uninstalled, as `NAMESPACE/NAME`. */
    release: string | null
    namespaces: string[]
    /** The number of objects of each kind. */
    kinds: Record<string, number>
    /** The same for the objects that are marked for deletion, but still exist. */
    terminating: Record<string, number>
    /** The number of objects that were restored or created again. */
    existAgain: number
  } | null
  /** It began between these times. RFC 3339. */
  after: string | null
  before: string | null
}

interface Query {
  selection: Selection
  /** The times of revisions that backups and the journal show. */
  saved: readonly TimeMark[]
  /** The cluster's newest revision. */
  newest: number
  /** The command has waited, and the last action of Kubernetes has not grown meanwhile. */
  isQuiet?: boolean
  limit: number
}

/**
 * Lists the actions that have deleted a selected key, each with the command that undoes it. An action of Kubernetes is
 * listed with all its objects, selected or not. `covered` has the revisions at which those objects were marked for
 * deletion or deleted.
 */
export function actionsOf(
  { history, changes, ticks }: Pick<ChangeCollector, 'history' | 'changes' | 'ticks'>,
  { selection, saved: savedTimes, newest, isQuiet = false, limit }: Query,
): { actions: ActionJson[]; actionsNotListed: number; covered: Set<number> } {
  // Pauses separate the actions, but etcd's history has no times. So use the timestamps in Kubernetes objects. Without
  // them, use the times of backups and the journal, and `ticks`: repeated writes of a key, which show that time has
  // passed.
  const hasTimestamps = history.marks.length > 0
  const byTime = pausesByTime(hasTimestamps ? history.marks : savedTimes)
  const byTicks = pausesByTicks(ticks)
  const isPause = (from: number, to: number): boolean => byTime(from, to) || (!hasTimestamps && byTicks(from, to))

  const kubernetesActions = actionsIn(history.deletions, isPause)
  const described = kubernetesActions
    .filter((action) => isSelected(action, selection))
    .map((action) =>
      describeKubernetesAction(
        action,
        action === kubernetesActions.at(-1) && hasTimestamps && !isQuiet && !isPause(action.until, newest + 1),
      ),
    )

  // The deletions of other programs than Kubernetes, without keys that expire or are written all the time.
  const deletions = changes.filter(
    ({ kind, isHeartbeat, common }) => kind === 'deleted' && !isHeartbeat && !history.covers(common),
  )
  const joined = joinDeletions(deletions, ticks, byTime)
  for (const change of joined) {
    const { from, to, count } = change
    // A slow client leaves many revisions between its deletions. So it has ended only after a pause in which ten times
    // as many revisions have passed as in its average gap.
    const hasEnded = isPause(to, newest + 1) && newest - to > 10 * ((to - from) / count - 1)
    described.push(describeOtherAction(change, selection, to === deletions.at(-1)?.to && from < to && !hasEnded))
  }

  // `mostTelling` ranks by the kind of change, so add one for that call.
  const ranked = described.toSorted((a, b) => a.from - b.from).map((each) => ({ ...each, kind: 'deleted' as const }))
  const knownTimes = [...savedTimes, ...history.marks]
  const actions = mostTelling(ranked, limit).map(({ kind: _, ...each }) => ({
    ...each,
    ...timesAround(knownTimes, each.from),
  }))
  const listed = new Set(actions.map(({ from }) => from))
  const objects = kubernetesActions.flatMap((action) => (listed.has(action.from) ? action.deletions : []))
  const covered = new Set(objects.flatMap(({ revision, goneAt = revision }) => [revision, goneAt]))
  return { actions, actionsNotListed: described.length - actions.length, covered }
}

/**
 * If the latest action of Kubernetes has deleted a selected key and may still be in progress, returns its last revision
 * so far.
 */
export function openEnd(history: History, selection: Selection, newest: number): number | undefined {
  const isPause = pausesByTime(history.marks)
  const last = history.marks.length === 0 ? undefined : actionsIn(history.deletions, isPause).at(-1)
  return last !== undefined && isSelected(last, selection) && !isPause(last.until, newest + 1) ? last.until : undefined
}

function isSelected({ deletions }: Action, selection: Selection): boolean {
  return deletions.some(({ key }) => isInSet(selection, key))
}

type Described = Omit<ActionJson, 'after' | 'before'>

function describeKubernetesAction({ root, from, until, deletions }: Action, isInProgress: boolean): Described {
  // `root` is the prefix of all keys of Kubernetes, such as `/registry/`.
  const [first] = deletions
  // A restore cannot bring back what a controller has created in the middle of the action.
  const objects = deletions.filter((each) => each === first || each.createdAt < from)
  const namespaces = new Set(
    objects.map(({ resource, namespace, name }) => (resource === 'namespaces' ? name : namespace)),
  )
  const [onlyNamespace = ''] = namespaces
  const etcdPrefix = keyText(keyAt(root, ''))
  const { args } =
    namespaces.size === 1 && namespaceName.test(onlyNamespace)
      ? selectionOf('', { namespace: onlyNamespace, etcdPrefix })
      : selectionOf(etcdPrefix, { etcdPrefix })
  // `helm uninstall` marks the release's Secret before it deletes it. So a deletion in a single revision was not by
  // Helm.
  const release = first.goneAt === first.revision ? undefined : recordedRelease(first)
  return {
    from,
    to: deletions.at(-1)?.revision ?? until,
    count: objects.length,
    key: objects.length === 1 ? keyText(first.key) : etcdPrefix,
    isInProgress,
    command: commandOf(args, { from, to: until }, isInProgress),
    kubernetes: {
      first: identityOf(first),
      release: release === undefined ? null : printableName(release),
      namespaces: [...new Set(objects.flatMap(({ namespace }) => namespace ?? []))].map(printableName).toSorted(),
      kinds: kindsOf(objects),
      terminating: kindsOf(objects.filter(({ goneAt, backAt }) => (goneAt ?? backAt) === undefined)),
      existAgain: objects.filter(({ backAt }) => backAt !== undefined).length,
    },
  }
}

function describeOtherAction(
  { from, to, count, common }: KeyChange,
  { prefix, root }: Selection,
  isInProgress: boolean,
): Described {
  // How much of `common`, the beginning that all deleted keys share, the undo command selects: a single key whole,
  // otherwise its directory. A deletion in progress may still reach other directories, so it gets the top directory.
  const length =
    count === 1
      ? Infinity
      : Math.max(prefix.length, isInProgress ? common.indexOf('/', 1) + 1 : common.lastIndexOf('/') + 1)
  const key = Buffer.from(common, 'latin1')
  const text = keyText(key.subarray(0, length))
  const { args } = selectionOf(text, { exact: count === 1, etcdPrefix: keyText(keyAt(root, '')) })
  const selecting = words`${args} ${text === '' && '--all'}`
  const command =
    count === 1 ? words`keys restore ${args} --revision ${from - 1}` : commandOf(selecting, { from, to }, isInProgress)
  return { from, to, count, key: keyText(key), isInProgress, command, kubernetes: null }
}

function commandOf(args: readonly string[], { from, to }: Span, isInProgress: boolean): string[] {
  return words`keys restore ${args} --revision ${from - 1} ${!isInProgress && words`--until ${to}`}`
}

function kindsOf(objects: readonly Deletion[]): Record<string, number> {
  const groups = Map.groupBy(objects, (each) => identityOf(each).kind)
  return Object.fromEntries([...groups].map(([kind, group]) => [kind, group.length]))
}
