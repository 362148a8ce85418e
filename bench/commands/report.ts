import { markdownTable } from '../markdown-table.ts'
import type { Format, Life, Sample, ToolWork } from './samples.ts'
import type { SizeName } from './sizes.ts'

/** The sample of a command that is furthest above its baseline, with the times of both formats. */
export interface CommandRow {
  name: string
  seconds: number
  baseline: { of: 'tools' | 'small'; seconds: number } | undefined
  byFormat: Partial<Record<Format, number>>
  memoryMiB: number
}

/** A command should take at most three times its baseline, plus a second. */
export function shareOfLimit({ seconds, baseline }: Pick<CommandRow, 'seconds' | 'baseline'>): number {
  return baseline === undefined ? 0 : seconds / (3 * baseline.seconds + 1)
}

/** One row for each command, the worst first. */
export function commandRows(lives: readonly Life[], size: SizeName): CommandRow[] {
  const small = lives.flatMap((life) => (life.size === 'small' ? life.samples : []))
  const samples = lives
    .filter((life) => life.size === size)
    .flatMap((life) => life.samples.map((sample) => ({ ...sample, baseline: baselineOf(sample, life, small) })))
    .toSorted((a, b) => shareOfLimit(b) - shareOfLimit(a))
  return [...Map.groupBy(samples, ({ name }) => name)].map(([name, same]) => ({
    name,
    seconds: same[0]?.seconds ?? 0,
    baseline: same[0]?.baseline,
    byFormat: Object.fromEntries(same.toReversed().map(({ format, seconds }) => [format, seconds])),
    memoryMiB: Math.max(...same.map(({ memoryMiB }) => memoryMiB)),
  }))
}

function baselineOf(
  { name, byTools }: Sample,
  { toolSeconds }: Life,
  small: readonly Sample[],
): CommandRow['baseline'] {
  if (byTools === undefined) {
    const times = small.flatMap((sample) => (sample.name === name ? sample.seconds : []))
    return times.length === 0 ? undefined : { of: 'small', seconds: Math.min(...times) }
  }
  const parts = Object.entries(byTools).map(([work, times]) => times * (toolSeconds[work as ToolWork] ?? 0))
  return { of: 'tools', seconds: parts.reduce((sum, seconds) => sum + seconds, 0) }
}

export function commandsTable(rows: readonly CommandRow[]): string {
  return markdownTable(
    ['command', 'text', 'JSON', 'MiB', 'baseline', 'ratio'],
    rows.map(({ name, seconds, byFormat, memoryMiB, baseline }) => [
      commandText(name),
      secondsText(byFormat.text),
      secondsText(byFormat.json),
      memoryMiB.toFixed(0),
      baseline === undefined ? '–' : `${secondsText(baseline.seconds)} (${baseline.of})`,
      baseline === undefined ? '–' : (seconds / baseline.seconds).toFixed(1),
    ]),
  )
}

export function commandText(name: string): string {
  return name.replace(/^[^:]+/, '`$&`')
}

export function secondsText(seconds: number | undefined): string {
  return seconds?.toFixed(seconds < 10 ? 1 : 0) ?? '–'
}
