import type { Colors } from '#ui/colors.ts'
import { fit } from '#ui/fit.ts'
import { table, type Column } from '#ui/table.ts'
import { cleanLine, widthOf } from '#ui/text.ts'
import type { HistoryEntry } from './entry.ts'

/** Formats a row for each entry, with its details below. On a narrow terminal, the command is the first detail. */
export function entriesText(entries: readonly HistoryEntry[], colors: Colors, maxWidth: number): string {
  const styles = {
    paused: colors.yellow,
    running: colors.yellow,
    begun: colors.yellow,
    failed: colors.red,
    interrupted: colors.red,
  }
  const rows = entries.map(({ time, administrator, controller, result, version, command }) => [
    time.slice(0, 19).replace('T', ' '),
    administrator,
    controller,
    result === 'done' ? result : { text: result, style: styles[result] },
    version,
    command,
  ])
  const linesOf = (shown: readonly Column[]): string[] => table(shown, rows, { colors }).split('\n')
  const isNarrow = linesOf(columns).some((line) => widthOf(line) > maxWidth)
  const [head = '', ...lines] = linesOf(isNarrow ? columns.slice(0, -1) : columns)
  const body = entries.flatMap((entry, index) => [
    lines[index] ?? '',
    ...(isNarrow ? [fit(`  ${cleanLine(entry.command)}`, maxWidth)] : []),
    ...detailsOf(entry, entries[index - 1]).map((detail) => colors.dim(fit(`  ${cleanLine(detail, 4000)}`, maxWidth))),
  ])
  return [head, ...body].join('\n')
}

const columns = ['TIME (UTC)', 'ADMINISTRATOR', 'CONTROLLER', 'RESULT', 'VERSION', 'COMMAND'].map((title) => ({
  title,
}))

/** Shows the origin of an entry only if it is not that of the previous one. */
function detailsOf(entry: HistoryEntry, previous: HistoryEntry | undefined): string[] {
  const origin = originOf(entry)
  return [
    ...(origin === (previous === undefined ? '' : originOf(previous)) ? [] : [origin || 'key unknown']),
    ...(entry.changedKeys === undefined ? [] : [`changed: ${entry.changedKeys.join(', ')}`]),
  ]
}

function originOf({ sshKeys = [], git, ciJob }: HistoryEntry): string {
  return [
    ...sshKeys.map((key) => `key ${key}`),
    ...(git === undefined ? [] : [`commit ${git.commit.slice(0, 12)}${git.modified ? ', modified' : ''}`]),
    ...(ciJob === undefined ? [] : [`job ${ciJob}`]),
  ].join('; ')
}
