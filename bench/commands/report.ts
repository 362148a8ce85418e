import { markdownTable } from '../markdown-table.ts'
import type { CommandsReport, Format, Sample, SizeResult, ToolWork } from './samples.ts'
import { sizeNames, type SizeName } from './sizes.ts'

export interface CommandRow {
  name: string
  /** Of the slower format. */
  seconds: number
  byFormat: Partial<Record<Format, number>>
  memoryMiB: number
  baseline: { of: 'tools' | 'small'; seconds: number } | undefined
}

/** A command should take at most three times its baseline, plus a second. */
export function shareOfLimit({ seconds, baseline }: CommandRow): number {
  return baseline === undefined ? 0 : seconds / (3 * baseline.seconds + 1)
}

/** One row for each command, the worst first. */
export function commandRows({ sizes }: CommandsReport, size: SizeName): CommandRow[] {
  const { samples = [], toolSeconds = {} } = sizes[size] ?? {}
  return [...Map.groupBy(samples, ({ name }) => name)]
    .map(([name, same]): CommandRow => {
      const small = sizes.small?.samples.filter((sample) => sample.name === name) ?? []
      return {
        name,
        seconds: slowest(same),
        byFormat: Object.fromEntries(same.map(({ format, seconds }) => [format, seconds])),
        memoryMiB: Math.max(...same.map(({ memoryMiB }) => memoryMiB)),
        baseline: baselineOf(same[0]?.byTools, toolSeconds, small),
      }
    })
    .toSorted((a, b) => shareOfLimit(b) - shareOfLimit(a))
}

function baselineOf(
  byTools: Sample['byTools'],
  toolSeconds: SizeResult['toolSeconds'],
  small: readonly Sample[],
): CommandRow['baseline'] {
  if (byTools === undefined) return small.length === 0 ? undefined : { of: 'small', seconds: slowest(small) }
  const parts = Object.entries(byTools).map(([work, times]) => times * (toolSeconds[work as ToolWork] ?? 0))
  return { of: 'tools', seconds: parts.reduce((sum, seconds) => sum + seconds, 0) }
}

function slowest(samples: readonly Sample[]): number {
  return Math.max(...samples.map(({ seconds }) => seconds))
}

/** All rows of the largest size that was measured, beside their times at the smaller sizes. */
export function commandsTable(report: CommandsReport, names?: readonly string[]): string {
  const measured = sizeNames.filter((size) => report.sizes[size] !== undefined)
  const [smaller, largest = 'small'] = [measured.slice(0, -1), measured.at(-1)]
  const others = smaller.map((size) => commandRows(report, size))
  const all = commandRows(report, largest)
  const rows = names === undefined ? all : names.flatMap((name) => all.filter((row) => row.name === name))
  return markdownTable(
    ['command', ...smaller, `${largest}, text`, `${largest}, JSON`, 'MiB', 'baseline', 'ratio'],
    rows.map(({ name, seconds, byFormat, memoryMiB, baseline }) => [
      name.replace(/^[^:]+/, '`$&`'),
      ...others.map((ofSize) => secondsText(ofSize.find((row) => row.name === name)?.seconds)),
      secondsText(byFormat.text),
      secondsText(byFormat.json),
      memoryMiB.toFixed(0),
      baseline === undefined ? '–' : `${secondsText(baseline.seconds)} (${baseline.of})`,
      baseline === undefined ? '–' : (seconds / baseline.seconds).toFixed(1),
    ]),
  )
}

function secondsText(seconds: number | undefined): string {
  return seconds?.toFixed(seconds < 10 ? 1 : 0) ?? '–'
}
