import type { Colors } from '#ui/colors.ts'
import { withoutRepeats } from '#ui/findings.ts'
import { table } from '#ui/table.ts'
import { adviceLines, cleanLine, wrap } from '#ui/text.ts'
import { bytesText } from '#ui/units.ts'
import type { CheckJson, Finding, HostCheck } from './model.ts'
import { isCheckComplete } from './verdict.ts'

export function checkText(result: CheckJson, { colors, columns }: { colors: Colors; columns: number }): string {
  const { hosts, recommended, load } = result
  const marked = (mark: string, text: string): string => `${mark} ${wrap(cleanLine(text), columns - 2).join('\n  ')}`
  const tableOf = (titles: string[], cells: (host: HostCheck) => string[]): string =>
    table(
      ['HOST', ...titles].map((title) => ({ title })),
      hosts.map((host) => [host.name, ...cells(host)]),
      { colors, maxWidth: columns },
    )
  const listed = (mark: string, findings: Finding[]): string[] =>
    withoutRepeats(findings, ({ code }) => code).flatMap(({ host, message, next }) => [
      marked(mark, host === null ? message : `${host}: ${message}`),
      ...adviceLines(next).map((line) => `  ${colors.dim(line)}`),
    ])
  const passed = isCheckComplete(result) ? colors.green('✔') : colors.yellow('!')
  return [
    marked(result.suits ? passed : colors.red('✖'), result.verdict),
    tableOf(['FSYNC P99', 'COMMIT P99', 'IOPS', 'FSYNCS', 'MEASURED WITH'], diskCells),
    tableOf(['CPUS', 'MEMORY', 'FILE SYSTEM', 'FREE', 'CLOCK'], hardwareCells),
    hosts.length > 1 &&
      tableOf(
        hosts.map(({ name }) => `TO ${name}`),
        ({ roundTripsMs }) =>
          hosts.map(({ name }) => (roundTripsMs[name] === null ? 'no answer' : msText(roundTripsMs[name]))),
      ),
    recommended &&
      `Recommended: heartbeat-interval ${recommended.heartbeatMs} ms, election-timeout ${recommended.electionMs} ms`,
    load && [`Performance check with load ${load.size}:`, ...load.lines].join('\n  '),
    [...listed(colors.red('✖'), result.problems), ...listed(colors.yellow('!'), result.warnings)].join('\n'),
  ]
    .filter(Boolean)
    .join('\n\n')
}

function diskCells({ disk }: HostCheck): string[] {
  if (disk === null) return ['–', '–', '–', '–', 'not measured']
  const { fsyncP99Ms, commitP99Ms, sequentialIops, fsyncs, source } = disk
  return [msText(fsyncP99Ms), msText(commitP99Ms), String(sequentialIops ?? '–'), String(fsyncs), source]
}

function hardwareCells({ cpus, memoryBytes, fileSystem: { type, mount, freeBytes }, clock }: HostCheck): string[] {
  const offset = clock === null ? '–' : `${clock.offsetMs > 0 ? '+' : ''}${clock.offsetMs} ± ${clock.errorMs} ms`
  return [String(cpus), bytesText(memoryBytes), `${type} on ${mount}`, bytesText(freeBytes), offset]
}

function msText(ms: number | null | undefined): string {
  if (ms === null || ms === undefined) return '–'
  return ms < 1 ? '< 1 ms' : `${ms < 100 ? ms.toFixed(1) : Math.ceil(ms)} ms`
}
