import { noColors } from '#ui/colors.ts'
import { table } from '#ui/table.ts'
import { wrap } from '#ui/text.ts'
import { accessOption, ignoredByEtcd, overriddenByConfigFile, type AdoptionDifference } from './differences.ts'

/** A difference to print. `access` is truthy if it changes who may connect; the JSON report has a boolean there. */
type Shown = Omit<AdoptionDifference, 'access'> & { access?: string | boolean }

/**
 * Formats what changes when etcd-deploy takes members over from another tool, as a heading and a table. Members with
 * the same difference share a row, which says `all` if every member has it.
 */
export function differenceLines(differences: readonly Shown[], memberCount: number): string[] {
  // A setting that has no effect today has a fixed text in `now`. It is listed below the table, with the reason.
  const omittedLines = [...reasonsToLeaveOut].flatMap(([state, reason]) => {
    const subjects = new Set(differences.flatMap(({ now: current, subject }) => (current === state ? [subject] : [])))
    return subjects.size === 0 ? [] : [`left out, as ${reason}: ${[...subjects].join(', ')}`]
  })
  const changes = differences.filter(({ now: current }) => !reasonsToLeaveOut.has(current))
  if (changes.length === 0) return ['the conversion keeps all sockets, access rules and settings', ...omittedLines]
  const same = Map.groupBy(changes, ({ subject, now: current, after }) => JSON.stringify([subject, current, after]))
  const rows = [...same.values()].flatMap((all) => {
    const members = all.length === memberCount && memberCount > 1 ? 'all' : all.map(({ member }) => member).join(', ')
    return all.slice(0, 1).flatMap(({ access, subject, now: current, after }) => {
      // If something is only added, show just the addition: "a" and "a, b" give "also b".
      const later = after.startsWith(`${current}, `) ? `also ${after.slice(current.length + 2)}` : after
      return folded([members, `${subject}${access ? ' (!)' : ''}`, current, later])
    })
  })
  const lines = table(
    columns.map(({ title }) => ({ title })),
    rows,
    { colors: noColors },
  ).split('\n')
  const mark = changes.some(({ access }) => Boolean(access))
    ? [`  (!) changes who may connect, or where: the conversion needs ${accessOption}`]
    : []
  return ['the conversion changes:', ...lines.map((line) => `  ${line}`), ...mark, ...omittedLines]
}

const reasonsToLeaveOut = new Map([
  [ignoredByEtcd, 'this release of etcd is not known to read them'],
  [overriddenByConfigFile, 'the configuration file overrides all flags and variables'],
])

const columns = [
  { title: 'MEMBER', width: 14 },
  { title: 'WHAT', width: 32 },
  { title: 'NOW', width: 31 },
  { title: 'AFTERWARDS', width: 31 },
]

/** Continues long cells in further rows. A word, such as a URL, is never split. */
function folded(cells: readonly string[]): string[][] {
  const parts = cells.map((text, index) => wrap(text, columns[index]?.width ?? 0))
  const height = Math.max(...parts.map(({ length }) => length))
  return Array.from({ length: height }, (_, row) => parts.map((lines) => lines[row] ?? ''))
}
