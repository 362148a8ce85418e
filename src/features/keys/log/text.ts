import { suggest, type Suggestion } from '#base/suggest.ts'
import { timesText } from '#etcd/moment.ts'
import type { Span } from '#features/journal/api.ts'
import { farRevisions, type Jump } from '#features/past/api.ts'
import type { Colors } from '#ui/colors.ts'
import { table, type Cell } from '#ui/table.ts'
import { countText } from '#ui/units.ts'
import type { ChangeKind } from '../compare.ts'
import { keyFromText } from '../key-text.ts'
import { labelOf, type KubernetesObject } from '../kubernetes/label.ts'
import { placeOf, rootArguments } from '../kubernetes/layout.ts'
import { keysText } from '../selection.ts'

/** The output of `keys log --json`. `from` and `to` are the revisions that were searched. */
export interface KeysLogJson extends Span {
  v: 1
  type: 'keys-log'
  /** The revisions among them that etcd has compacted, and that no journal has. */
  missing: Span[]
  /** The revisions among them that restores have skipped. */
  restores: Jump[]
  /** The oldest first. */
  changes: ChangeJson[]
  /** The number of changes beyond `--limit`. */
  notListed: number
}

export interface ChangeJson extends Span {
  change: ChangeKind
  /** The value of `--revision` for the state before this change. */
  revisionBefore: number
  count: number
  isLarge: boolean
  /** It begins the deletion of a namespace of Kubernetes. `--limit` never hides it. */
  isDeletionMark: boolean
  /** The key, or the beginning that all keys have. Bytes that are not printable are written as `\xHH`. */
  key: string
  kubernetes: KubernetesObject | null
  /** The change lies between these times, as far as backups and the journal show. RFC 3339. */
  after: string | null
  before: string | null
}

/** `args` select the same keys. */
export function logText(log: KeysLogJson, args: Suggestion, colors: Colors): string {
  const { from, to, missing, restores, changes, notListed } = log
  const lines = [
    changes.length === 0 ? 'no change of these keys was found' : `${tableOf(changes, colors)}\n`,
    from <= to && `searched the revisions ${from} to ${to}`,
    ...restores.map(jumpText),
    ...missing.map((span) => {
      // Without backups, restores are unknown. A very high revision suggests one, because a restore raises it.
      const orSkipped = restores.length === 0 && span.to > 2 * farRevisions ? ', or a restore has skipped them' : ''
      return `etcd has compacted the revisions ${span.from} to ${span.to}${orSkipped}, so their changes are unknown`
    }),
    from > 2 && missing[0]?.from !== from && 'for earlier changes, add --since with a time or a revision',
    notListed > 0 && `${countText(notListed, 'more change')} not listed (--limit)`,
    ...hints(changes, args),
  ]
  return lines.filter((line) => line !== false).join('\n')
}

/**
 * Suggests the revisions just before the largest deletion and before the last deletion of a namespace. Avoids revisions
 * at which a namespace is partly deleted.
 */
function hints(changes: readonly ChangeJson[], args: Suggestion): string[] {
  const marks = changes.filter(({ isDeletionMark }) => isDeletionMark)
  const worst = changes
    .filter(({ isLarge, change }) => isLarge && change === 'deleted')
    .toSorted((a, b) => a.count - b.count)
    .at(-1)
  const cause =
    worst &&
    marks.findLast((mark) => {
      const { root, namespace } = markedBy(mark)
      // The keys of a burst may be of several namespaces, and then their common beginning names none.
      const place = placeOf(root, keyFromText(`${worst.key}-`))
      return mark.from < worst.to && place !== undefined && (place.namespace ?? namespace) === namespace
    })
  const chosen = new Set([cause ?? worst, marks.at(-1) ?? worst ?? changes.at(-1)])
  return [...chosen].flatMap((hint) => {
    if (hint === undefined) return []
    const compare = (subject: string): string[] => [
      `to compare with the state before ${subject}:`,
      `  ${suggest`keys diff ${args} --revision ${hint.revisionBefore}`}`,
    ]
    if (!hint.isDeletionMark)
      return compare(hint === worst ? `the deletion of ${keysText(hint.count)}` : 'the last change')
    const { root, namespace } = markedBy(hint)
    const restore = suggest`keys restore --namespace ${namespace} ${rootArguments(root)} --revision ${hint.revisionBefore}`
    return [
      ...compare(`the deletion of the namespace ${namespace}`),
      'to bring it back, if it is still missing:',
      `  ${restore}`,
    ]
  })
}

function markedBy({ key }: ChangeJson): { root: string; namespace: string } {
  const [root = '', namespace = ''] = keyFromText(key)
    .toString('latin1')
    .split(/namespaces\/(?=[^/]+$)/)
  return { root, namespace }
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
      count === 1 ? labelOf(key, kubernetes) : `${key}…`,
    ]
  })
  const columns = ['REVISION', ...(hasTimes ? ['TIME'] : []), 'CHANGE', 'BEFORE', 'KEYS'].map((title) => ({ title }))
  return table(columns, rows, { colors })
}
