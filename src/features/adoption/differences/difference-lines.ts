import { noColors } from '#ui/colors.ts'
import { table } from '#ui/table.ts'
import { wrap } from '#ui/text.ts'
import { accessOption, ignoredByEtcd, overriddenByConfigFile, type Difference } from './differences.ts'

type Shown = Omit<Difference, 'access'> & { access?: string | boolean }

/** Formats a heading and a table. Members with the same difference share a row. `count` counts all members. */
export function differenceLines(differences: readonly Shown[], count: number): string[] {
  const last = [...reasonsToLeaveOut].flatMap(([state, reason]) => {
    const subjects = new Set(differences.flatMap(({ now, subject }) => (now === state ? [subject] : [])))
    return subjects.size === 0 ? [] : [`left out, as ${reason}: ${[...subjects].join(', ')}`]
  })
  const changes = differences.filter(({ now }) => !reasonsToLeaveOut.has(now))
  if (changes.length === 0) return ['the conversion keeps all sockets, access rules and settings', ...last]
  const same = Map.groupBy(changes, ({ subject, now, after }) => JSON.stringify([subject, now, after]))
  const rows = [...same.values()].flatMap((all) => {
    const members = all.length === count && count > 1 ? 'all' : all.map(({ member }) => member).join(', ')
    return all.slice(0, 1).flatMap(({ access, subject, now, after }) => {
      const later = after.startsWith(`${now}, `) ? `also ${after.slice(now.length + 2)}` : after
      return folded([members, `${subject}${access ? ' (!)' : ''}`, now, later])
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
  return ['the conversion changes:', ...lines.map((line) => `  ${line}`), ...mark, ...last]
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
