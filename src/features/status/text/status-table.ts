import type { Colors } from '#ui/colors.ts'
import { table, type Cell, type Column } from '#ui/table.ts'
import { cleanLine, widthOf } from '#ui/text.ts'
import { bytesText, shortTimeText, validityText } from '#ui/units.ts'
import type { ClusterStatus, Health, MemberStatus } from '../model.ts'

interface MemberColumn extends Column {
  cell(member: MemberStatus, colors: Colors, now: string): Cell
}

/**
 * Shows a row for each member. On narrow terminals the IDs are below the table, and then optional columns are left
 * out. On very narrow ones the members are listed as records.
 */
export function statusTable(
  { members, time }: ClusterStatus,
  { colors, columns: terminalWidth, isPiped }: StatusDisplay,
): string {
  const render = (chosen: readonly MemberColumn[], maxWidth: number): string => {
    const rows = members.map((member) =>
      chosen
        .map(({ cell }) => cell(member, colors, time))
        .map((cell) => (cell === none && member.health === 'unreachable' ? '?' : cell)),
    )
    return table(chosen, rows, { colors, maxWidth })
  }
  const hasZones = members.some(({ zone }) => zone !== undefined)
  const columns = allColumns
    .filter(({ title }) => title !== 'ZONE' || hasZones)
    .map(({ optional, ...column }) => ({ ...column, ...(optional !== undefined && isPiped !== true && { optional }) }))
  const withoutIds = columns.filter(({ title }) => title !== 'ID')
  const tableWithoutIds = render(withoutIds, terminalWidth)
  const isRecords = tableWithoutIds.split('\n')[0]?.includes('HEALTH') !== true
  // Moving the IDs helps only if the table is too wide with them, and fits without them.
  if (widest(render(columns, Infinity)) <= terminalWidth || isRecords) return render(columns, terminalWidth)
  const ids = members.flatMap(({ name, id }) => (id === null ? [] : [`${cleanLine(name)} ${id}`]))
  return `${tableWithoutIds}\n${colors.dim(`ids: ${ids.join(', ')}`)}`
}

export interface StatusDisplay {
  colors: Colors
  /** The width of the terminal. */
  columns: number
  /** The reader of a log or a mail cannot widen it, so no column is left out. */
  isPiped?: boolean
}

export function displayOn(stdout: NodeJS.WriteStream, colors: Colors): StatusDisplay {
  return { colors, columns: stdout.columns ?? 100, isPiped: !stdout.isTTY }
}

const nearlyFullPercent = 80

const none = '–'

const allColumns: readonly MemberColumn[] = [
  { title: 'MEMBER', cell: ({ name }, colors) => ({ text: name, style: colors.bold }) },
  { title: 'ZONE', cell: ({ zone }) => zone ?? none },
  { title: 'ID', cell: ({ id }) => id ?? none },
  { title: 'ROLE', cell: ({ role }) => role ?? none },
  { title: 'HEALTH', cell: ({ health }, colors) => ({ text: health, style: styleOf(health, colors) }) },
  { title: 'ETCD', optional: 2, cell: ({ version }) => version ?? none },
  { title: 'DB USED', optional: 3, align: 'right', cell: ({ db }) => (db === null ? none : usedText(db)) },
  { title: 'QUOTA', align: 'right', cell: ({ db }, colors) => quotaCell(db, colors) },
  { title: 'LAG', align: 'right', cell: ({ raft }) => (raft === null || raft.lag === null ? none : String(raft.lag)) },
  { title: 'LINKS', align: 'right', cell: linksCell },
  {
    title: 'UP',
    optional: 1,
    align: 'right',
    cell: ({ upSeconds }) => (upSeconds === null ? none : shortTimeText(upSeconds)),
  },
  { title: 'CERTS', align: 'right', cell: certificatesCell },
]

function widest(text: string): number {
  return Math.max(...text.split('\n').map((line) => widthOf(line)))
}

function styleOf(health: Health, colors: Colors): (text: string) => string {
  if (health === 'healthy') return colors.green
  return health === 'starting' || health === 'held' ? colors.yellow : colors.red
}

/** Shows the used part and the size of the file, such as `20.5/25.0 KiB`. */
function usedText({ sizeBytes, inUseBytes }: NonNullable<MemberStatus['db']>): string {
  const sizeText = bytesText(sizeBytes)
  if (inUseBytes === null) return sizeText
  const [used = '', unit = ''] = bytesText(inUseBytes).split(' ')
  return sizeText.endsWith(` ${unit}`) ? `${used}/${sizeText}` : `${used} ${unit}/${sizeText}`
}

/** Uses the size of the file, because etcd compares that with the quota. */
function quotaCell(db: MemberStatus['db'], colors: Colors): Cell {
  if (db === null || db.quotaBytes === null) return none
  const share = (db.sizeBytes / db.quotaBytes) * 100
  // Show a decimal only while the rounded value is below 10.
  const text = `${share < 9.95 ? share.toFixed(1) : Math.round(share)}%`
  return { text, style: share >= nearlyFullPercent ? colors.red : (plain) => plain }
}

function linksCell(member: MemberStatus, colors: Colors): Cell {
  const { links } = member
  if (links === null) return runs(member) ? 'not seen' : none
  if (links.length === 0) return none
  const up = links.filter((link) => link.up).length
  return { text: `${up}/${links.length}`, style: up === links.length ? (plain) => plain : colors.red }
}

/** Shows the time until the first certificate expires. */
function certificatesCell(member: MemberStatus, colors: Colors, now: string): Cell {
  const { certificates } = member
  if (certificates.length === 0) return none
  // Count only the certificates that a port has presented, not those that were merely read from disk.
  const served = certificates.filter(({ seen }) => seen === 'served')
  if (served.length === 0) return runs(member) ? 'not seen' : none
  const fewestDaysLeft = Math.min(...served.map(({ daysLeft }) => daysLeft ?? 0))
  const isDue = served.some(({ due }) => due)
  const text = validityText(
    served.map(({ notAfter }) => notAfter ?? now),
    now,
  )
  return { text, style: fewestDaysLeft < 0 ? colors.red : isDue ? colors.yellow : (plain) => plain }
}

function runs({ health }: MemberStatus): boolean {
  return health === 'healthy' || health === 'alarm' || health === 'unhealthy'
}
