import type { Outcome } from './schedule.ts'
import { countsText, stageLine, total, type Stage } from './stage.ts'

/** What a run has found so far. */
export interface Summary extends Outcome {
  stages: Stage[]
  /** Checks that could not run, each with the reason. */
  skipped: string[]
}

/** The end of a run's output. Its last line has the counts. */
export function summaryText({ stages, skipped, results, unstable, notRun }: Summary): string {
  const tests = results.flatMap(({ file, tests }) => tests.map((test) => ({ ...test, name: `${file}: ${test.name}` })))
  return [
    list('Skipped', [
      ...skipped,
      ...tests.flatMap(({ name, whySkipped }) => (whySkipped === undefined ? [] : `${name}: ${whySkipped}`)),
    ]),
    list('Slowest files, with their set-up', slowest(results.map(({ file, seconds }) => ({ name: file, seconds })))),
    list('Slowest tests', slowest(tests)),
    list('Not run, as the time was up', notRun),
    list('Unstable, as they passed only at the second try; fix them next', unstable),
    list(
      'Failed',
      results.filter(({ failed }) => failed > 0).map(({ file }) => file || 'an error outside the tests'),
    ),
    stages.map(stageLine).join('\n'),
    countsText(total(stages)),
  ]
    .filter((part) => part !== '')
    .join('\n\n')
}

function slowest(parts: readonly { name: string; seconds: number }[]): string[] {
  return parts
    .toSorted((a, b) => b.seconds - a.seconds)
    .slice(0, 10)
    .map(({ name, seconds }) => `${seconds.toFixed(0).padStart(4)} s  ${name}`)
}

function list(title: string, lines: readonly string[]): string {
  return lines.length === 0 ? '' : [`${title}:`, ...lines.map((line) => `  ${line}`)].join('\n')
}
