import { suggest, type Suggestion } from '#base/suggest.ts'
import { timesText } from '#etcd/moment.ts'
import type { Span } from '#features/journal/api.ts'
import { farRevisions, type Jump } from '#features/past/api.ts'
import type { Colors } from '#ui/colors.ts'
import { table, type Cell } from '#ui/table.ts'
import { countText } from '#ui/units.ts'
import type { ChangeKind } from '../compare.ts'
import { kindTexts, keyLabel, objectText, type KubernetesObject } from '../kubernetes/label.ts'
import { firstOf, keysText } from '../selection.ts'
import type { ActionJson } from './actions.ts'

/** The output of `keys log --json`. `from` and `to` are the revisions that were searched. */
export interface KeysLogJson extends Span {
  v: 1
  type: 'keys-log'
  /** The revisions among them that etcd has compacted, and that no journal has. */
  missing: Span[]
  /** The revisions among them that restores have skipped. */
  restores: Jump[]
  /** An action is a group of deletions that belong together, such as a namespace and its content. The oldest first. */
  actions: ActionJson[]
  /** The number of actions beyond `--limit`. */
  actionsNotListed: number
  /** The creations, updates and deletions of keys, the oldest first. */
  changes: ChangeJson[]
  /** The number of changes beyond `--limit`. */
  notListed: number
}

/** One kind of change to `count` keys, in one revision or in a burst of revisions. */
export interface ChangeJson extends Span {
  change: ChangeKind
  /** The value of `--revision` for the state before this change. */
  revisionBefore: number
  count: number
  isLarge: boolean
  /** It begins the deletion of a namespace of Kubernetes. `--limit` never hides it. */
  isDeletionMark: boolean
  /** A client writes these keys all the time, or they expire by themselves. Such changes are listed last. */
  isHeartbeat: boolean
  /** A listed action of Kubernetes covers the deletion, or the mark for deletion, with which this change begins. */
  isInAction: boolean
  /** The key, or the beginning that all keys have. Bytes that are not printable are written as `\xHH`. */
  key: string
  kubernetes: KubernetesObject | null
  /** The change lies between these times, as far as backups and the journal show. RFC 3339. */
  after: string | null
  before: string | null
}

/**
 * Formats the result of `keys log`: the actions, a table of the other changes, and notes on what was searched. `args`
 * are the command-line arguments that select the same keys, for the suggested commands.
 */
export function logText(log: KeysLogJson, args: Suggestion, colors: Colors): string {
  const { from, to, missing, restores, actions, changes } = log
  const isHiddenHeartbeat = (change: ChangeJson): boolean => change.isHeartbeat && actions.length > 0
  const rows = changes.filter((change) => !isHiddenHeartbeat(change) && !change.isInAction)
  const notListed = log.notListed + changes.filter(isHiddenHeartbeat).length
  const last = changes.findLast(({ isHeartbeat }) => !isHeartbeat) ?? changes.at(-1)
  const hasUndoForLast = actions.some((action) => action.kubernetes !== null || action.to >= (last?.to ?? 0))
  const lines = [
    ...actions.map((action) => `${actionLines(action, colors).join('\n')}\n`),
    log.actionsNotListed > 0 && `${countText(log.actionsNotListed, 'more deletion')} not listed (--limit)\n`,
    rows.length > 0 && `${tableOf(rows, colors)}\n`,
    changes.length + actions.length === 0 && 'no change of these keys was found',
    from <= to && `searched the revisions ${from} to ${to}`,
    ...restores.map(jumpText),
    ...missing.map((span) => {
      // Restores are known only from backups. But a restore raises the revision by a billion or more, so such a high
      // revision suggests one.
      const orSkipped = restores.length === 0 && span.to > 2 * farRevisions ? ', or a restore has skipped them' : ''
      return `etcd has compacted the revisions ${span.from} to ${span.to}${orSkipped}, so their changes are unknown`
    }),
    // Revision 1 is the empty cluster, so 2 is the first change.
    from > 2 && missing[0]?.from !== from && 'for earlier changes, add --since with a time or a revision',
    notListed > 0 &&
      `${countText(notListed, 'more change')} not listed (${changes.some(isHiddenHeartbeat) ? 'heartbeats, and those beyond ' : ''}--limit)`,
    last !== undefined &&
      !hasUndoForLast &&
      `to compare with the state before the last change:\n  ${suggest`keys diff ${args} --revision ${last.revisionBefore}`}`,
  ]
  return lines.filter((line) => line !== false).join('\n')
}

function actionLines(action: ActionJson, colors: Colors): string[] {
  const { from, to, count, key, kubernetes, isInProgress, command } = action
  const when = timesText(action) ?? (from === to ? `revision ${from}` : `revisions ${from}–${to}`)
  const details =
    kubernetes === null
      ? []
      : [
          count > 1 && kindsText(kubernetes.kinds),
          terminatingText(kubernetes),
          kubernetes.existAgain > 0 && `restored or created again since then: ${kubernetes.existAgain} of ${count}`,
        ]
  const what =
    kubernetes === null ? `${keysText(count)}: ${key}${count === 1 ? '' : '…'}` : subjectText(count, kubernetes)
  return [
    `${when}  ${colors.red(`deleted ${what}`)}`,
    ...[
      ...details,
      isInProgress && 'this may still be in progress, so the command also undoes all later deletions',
      `to undo it: ${suggest`${command}`}`,
    ]
      .filter((line) => line !== false)
      .map((line) => `  ${line}`),
  ]
}

type Objects = NonNullable<ActionJson['kubernetes']>

function subjectText(count: number, { first, release, namespaces }: Objects): string {
  const inNamespaces = namespaces.length > 1 ? ` in ${countText(namespaces.length, 'namespace')}` : ''
  if (release !== null) return `the Helm release ${release}, with ${countText(count, 'object')}${inNamespaces}`
  return objectText(first) + (count === 1 ? '' : `, and ${countText(count - 1, 'more object')}${inNamespaces}`)
}

/**
 * Says which of the deleted objects are still Terminating. If the first one is, and is the only one of its kind, it is
 * named as held by the others, like a namespace that waits for its content.
 */
function terminatingText({ first, kinds, terminating }: Objects): string | false {
  const { [first.kind]: firstKindCount, ...others } = terminating
  if (firstKindCount !== 1 || kinds[first.kind] !== 1)
    return Object.keys(terminating).length > 0 && `still Terminating: ${kindsText(terminating)}`
  return `still Terminating: ${objectText(first)}${Object.keys(others).length > 0 ? `, held by ${kindsText(others)}` : ''}`
}

function kindsText(counts: Record<string, number>): string {
  return firstOf(kindTexts(Object.entries(counts)), 12).join(', ')
}

function jumpText({ from, to, earlierClusterId }: Jump): string {
  const earlier =
    earlierClusterId === null ? '' : `; those up to ${from - 1} are of the earlier cluster ${earlierClusterId}`
  return `a restore has raised the revision to ${to}${earlier}`
}

function tableOf(changes: readonly ChangeJson[], colors: Colors): string {
  const hasTimes = changes.some(({ after, before }) => (after ?? before) !== null)
  const rows = changes.map((each): Cell[] => {
    const { change, from, to, revisionBefore, count, isLarge, isDeletionMark, key, kubernetes } = each
    const text = isDeletionMark ? 'marked for deletion' : `${change} ${keysText(count)}`
    return [
      from === to ? String(from) : `${from}–${to}`,
      ...(hasTimes ? [timesText(each) ?? 'unknown'] : []),
      isLarge || isDeletionMark
        ? { text: `${text} !`, style: change === 'deleted' || isDeletionMark ? colors.red : colors.bold }
        : text,
      String(revisionBefore),
      count === 1 ? keyLabel(key, kubernetes) : `${key}…`,
    ]
  })
  const columns = ['REVISION', ...(hasTimes ? ['TIME'] : []), 'CHANGE', 'BEFORE', 'KEYS'].map((title) => ({ title }))
  return table(columns, rows, { colors })
}
