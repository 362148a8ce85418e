import type { Colors } from './colors.ts'
import { cleanLine, pad, widthOf } from './text.ts'

export interface Column {
  title: string
  align?: 'left' | 'right'
  /** A narrow terminal may leave the column out. The one with the lowest number goes first. */
  optional?: number
}

/** Text that may come from a host. Control characters are removed before it is styled. */
export type Cell = string | { text: string; style: (text: string) => string }

const gap = '  '

/**
 * Aligns the columns. If the table is wider than the terminal, leaves out optional columns and names them below it. If
 * that is not enough, lists the rows as records.
 */
export function table(
  columns: readonly Column[],
  rows: readonly (readonly Cell[])[],
  { colors, maxWidth = Infinity }: { colors: Colors; maxWidth?: number },
): string {
  const texts = rows.map((row) => columns.map((_, index) => textOf(row[index] ?? '')))
  const widths = columns.map((column, index) =>
    Math.max(widthOf(column.title), ...texts.map((row) => widthOf(row[index] ?? ''))),
  )
  const omitted = columnsToOmit(columns, widths, maxWidth)
  if (omitted === undefined) return records(columns, rows, colors)
  const line = (cells: string[]) =>
    cells
      .filter((_, index) => !omitted.includes(index))
      .join(gap)
      .trimEnd()
  const head = line(columns.map(({ title, align }, index) => pad(colors.dim(title), widths[index] ?? 0, align)))
  const body = rows.map((row) =>
    line(columns.map(({ align }, index) => pad(styledText(row[index] ?? ''), widths[index] ?? 0, align))),
  )
  return [head, ...body, ...omissionNotes(columns, texts, omitted).map((note) => colors.dim(note))].join('\n')
}

/** Returns the indexes of the columns without which the table fits, or undefined if it cannot fit. */
function columnsToOmit(columns: readonly Column[], widths: readonly number[], maxWidth: number): number[] | undefined {
  const candidates = columns
    .flatMap(({ optional }, index) => (optional === undefined ? [] : [{ optional, index }]))
    .toSorted((one, other) => one.optional - other.optional)
  const omitted: number[] = []
  let total = widths.reduce((sum, width) => sum + width + gap.length, -gap.length)
  for (const { index } of candidates) {
    if (total <= maxWidth) break
    total -= (widths[index] ?? 0) + gap.length
    omitted.push(index)
  }
  return total <= maxWidth ? omitted.toSorted((one, other) => one - other) : undefined
}

/** An omitted column with the same value in all rows is printed once. */
function omissionNotes(columns: readonly Column[], texts: readonly string[][], omitted: readonly number[]): string[] {
  const described = omitted.map((index) => {
    const [value, ...others] = new Set(texts.map((row) => row[index]))
    return { title: columns[index]?.title, value: others.length === 0 ? value : undefined }
  })
  const same = described.flatMap(({ title, value }) => (value === undefined ? [] : `${title} ${value}`))
  const hidden = described.flatMap(({ title, value }) => (value === undefined ? [title] : []))
  return [
    ...(same.length === 0 ? [] : [`in all rows: ${same.join(', ')}`]),
    ...(hidden.length === 0 ? [] : [`a wider terminal also shows ${hidden.join(', ')}`]),
  ]
}

function records(columns: readonly Column[], rows: readonly (readonly Cell[])[], colors: Colors): string {
  const width = Math.max(...columns.map(({ title }) => widthOf(title)))
  return rows
    .map((row) =>
      columns
        .map(({ title }, index) => `${pad(colors.dim(title), width)}${gap}${styledText(row[index] ?? '')}`.trimEnd())
        .join('\n'),
    )
    .join('\n\n')
}

function textOf(cell: Cell): string {
  return cleanLine(typeof cell === 'string' ? cell : cell.text)
}

function styledText(cell: Cell): string {
  return typeof cell === 'string' ? textOf(cell) : cell.style(textOf(cell))
}
