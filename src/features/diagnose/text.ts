import { timeText } from '#etcd/moment.ts'
import type { Colors } from '#ui/colors.ts'
import { markedLine } from '#ui/marked-line.ts'
import { table, type Column } from '#ui/table.ts'
import { adviceLines, remarkLine } from '#ui/text.ts'
import { bytesText } from '#ui/units.ts'
import type { DiagnosisJson, FindingJson, LoadJson, TimelineEntry, WarningJson } from './model.ts'
import { sum } from './numbers.ts'
import { failureLines } from './symptoms/failures.ts'
import { warningText } from './symptoms/warnings.ts'
import { amountOf, effectsText, listText, msText, numberText, percent } from './wording.ts'

interface View {
  colors: Colors
  maxWidth?: number
}

/** Formats an RFC 3339 time for the report. */
type Clock = (time: string) => string

/** The most rows in the timeline and the warnings (`entries`), and in the tables of the load (`rows`). */
const limits = { entries: 20, rows: 8 }

const nothingFound = `No incident and no cause found in what was examined.
Mild trouble leaves no trace, so run this command again while clients are slow.`

const partlyRead =
  'Not everything could be read, so an incident cannot be ruled out. The parts that were read show none.'

/**
 * Formats the report of `diagnose`: findings, timeline, warnings, load, and what was examined. Its sources are the logs
 * of a period, and the sample, a short measurement of all hosts at `sampledAt`.
 */
export function diagnosisText(diagnosis: DiagnosisJson, view: View): string {
  const { findings, timeline, warnings, load, since, sampledAt } = diagnosis
  const isOneDay = fullTime(since).slice(0, 10) === fullTime(sampledAt).slice(0, 10)
  // `fullTime` begins with `YYYY-MM-DD HH:MM:SS`. Show the time of day, and the month and day if there are several
  // days.
  const clock: Clock = (time) => fullTime(time).slice(isOneDay ? 11 : 5, 19)
  return [
    ...(findings.length === 0 ? [noFindingText(diagnosis, view)] : []),
    ...findings.map((finding) => findingText(finding, sampledAt, clock, view)),
    ...(timeline.length === 0 ? [] : [timelineText(timeline, clock, view)]),
    ...warningTable(warnings, clock, view),
    ...loadTables(load, view),
    examinedText(diagnosis, view),
  ].join('\n\n')
}

function noFindingText({ complete, hosts }: DiagnosisJson, { colors }: View): string {
  const withoutClients = listText(hosts.filter(({ hasClients }) => hasClients === false).map(({ name }) => name))
  const doubt = `No other machine used ${withoutClients} during the sample. etcd cannot see clients that a firewall or DNS keeps away.`
  return [
    complete ? nothingFound : markedLine('!', null, partlyRead, colors),
    ...(withoutClients === '' ? [] : [markedLine('!', null, doubt, colors)]),
  ].join('\n')
}

function findingText(finding: FindingJson, sampledAt: string, clock: Clock, { colors }: View): string {
  const { from, to, ongoing, effects, message, code, certainty } = finding
  const isLong = Date.parse(to) - Date.parse(from) > 20_000
  // `from` and `to` are those of the worst occurrence, which may be over although the cause is present again
  // (`ongoing`). It still lasts if it ended within 20 s of the sample. One that began over 20 s ago is shown with its
  // start.
  const worstStillLasts = ongoing && Date.parse(sampledAt) - Date.parse(to) < 20_000
  const end = clock(to) === clock(from) ? '' : ` to ${clock(to)}`
  const period = `${clock(from)}${end}${ongoing ? ', and again now' : ''}`
  const when = worstStillLasts ? (isLong ? `since ${clock(from)}` : 'now') : period
  const headline = `${[when, effectsText(effects)].filter(Boolean).join('  ')}: ${message}`
  const label = colors.dim(
    ['no-cause-found', 'unexplained-warning'].includes(code) ? `[${code}]` : `[${code}, ${certainty}]`,
  )
  return [
    `${markedLine(finding.grave ? '✖' : '!', null, headline, colors)} ${label}`,
    ...finding.evidence.map((line) => `    ${remarkLine(line)}`),
    ...nextLines(finding.next, colors),
  ].join('\n')
}

function nextLines(next: string[], colors: Colors): string[] {
  return adviceLines(next).map((line) => `    ${colors.cyan('next:')} ${line}`)
}

function timelineText(timeline: readonly TimelineEntry[], clock: Clock, { colors }: View): string {
  const rows = timeline.slice(-limits.entries).map(({ time, host, text }) => [clock(time), host ?? '', text])
  const rest = timeline.length - rows.length
  return (
    table(columns('TIME', 'HOST', 'EVENT'), rows, { colors }) +
    (rest > 0 ? `\n--json also has ${rest} earlier entries.` : '')
  )
}

function warningTable(warnings: readonly WarningJson[], clock: Clock, { colors }: View): string[] {
  const rows = warnings
    // `notice`: no rule explains the warning, and it is frequent or falls into an incident.
    .filter(({ notice }) => notice)
    .map((each) => [numberText(each.count), each.hosts.join(', '), clock(each.from), clock(each.to), warningText(each)])
  const head = columns('COUNT', 'HOSTS', 'FIRST', 'LAST', 'WARNING THAT NO RULE KNOWS')
  const rest = rows.length > limits.entries ? `\n--json has ${rows.length - limits.entries} further warnings.` : ''
  return rows.length === 0 ? [] : [table(head, rows.slice(0, limits.entries), { colors }) + rest]
}

function loadTables({ writers, addresses }: LoadJson, view: View): string[] {
  const writerRows = (writers ?? []).map((each) => [
    each.client ?? '(no name)',
    each.addresses.join(', ') || '?',
    numberText(each.writesPerS),
    bytesText(each.bytesPerS),
    each.resource === null ? each.prefix || '(no prefix)' : `${each.resource} of Kubernetes`,
  ])
  const addressRows = addresses
    .filter((each) => each.receivedBytesPerS + each.sentBytesPerS > 0 || each.connections > 10)
    .map((each) => [
      each.address,
      numberText(each.connections),
      bytesText(each.receivedBytesPerS),
      bytesText(each.sentBytesPerS),
    ])
  const shown = (head: Column[], rows: string[][]): string[] =>
    rows.length === 0 ? [] : [table(head, rows.slice(0, limits.rows), view)]
  return [
    ...shown(columns('CLIENT', 'ADDRESS', 'WRITES/S', 'SIZE/S', 'PREFIX'), writerRows),
    ...shown(columns('ADDRESS', 'CONNECTIONS', 'TO ETCD/S', 'FROM ETCD/S'), addressRows),
  ]
}

/** The last paragraph: what was read, and what this command cannot see. */
function examinedText(diagnosis: DiagnosisJson, { colors }: View): string {
  const { hosts, since, until, load, effects, warnings, failedRequests } = diagnosis
  const warningCount = sum(warnings, ({ count }) => count)
  const readHosts = hosts.filter((host) => host.read).map(({ name }) => name)
  const lines = numberText(sum(hosts, ({ logLines }) => logLines))
  const gaps = Map.groupBy(
    hosts.flatMap(({ name, gaps: hostGaps }) => hostGaps.map((gap) => ({ name, ...gap }))),
    ({ message }) => message,
  )
  const slowest = effects.slowestMs > 0 ? `, of up to ${msText(effects.slowestMs)}` : ''
  const readRate = load.readsPerS === null ? '' : ` (${numberText(load.readsPerS)} a second)`
  return [
    `Examined ${listText(readHosts) || 'no host'}: ${lines} log lines from ${fullTime(since)} to ${fullTime(until)},`,
    'and a sample of disks, processors, memory, network, clients and databases.',
    ...(effectsText(effects) === '' ? [] : [`In the whole period: ${effectsText(effects)}${slowest}.`]),
    ...(warningCount > 0 ? [`etcd logged ${amountOf(warningCount, 'warning')}; --json counts them by message.`] : []),
    ...failureLines(failedRequests).map((line) => `Since the members started: ${line}.`),
    `Not visible: the keys and clients of fast reads${readRate}, short connections, and clients behind a proxy.`,
    ...(hosts.some(({ hidesStreamedReads }) => hidesStreamedReads)
      ? [
          'etcd logs no streamed reads (RangeStream, as for the lists of Kubernetes 1.37), so past ones are not visible.',
        ]
      : []),
    ...(load.writers?.some(({ client }) => readHosts.includes(client ?? '')) === true
      ? ["A client with the name of a node is that member's JSON gateway, or uses its certificate."]
      : []),
    ...(load.writers === null ? ['The writes by client are unknown, because no WAL could be read.'] : []),
    ...(load.writers !== null && load.writesRead < 0.95
      ? [`The writes by client are estimated from ${percent(Math.max(0.01, load.writesRead))} of them.`]
      : []),
    ...[...gaps].flatMap(([message, group]) => [
      markedLine('!', group.map(({ name }) => name).join(', '), message, colors),
      ...nextLines(
        group.flatMap(({ next = [] }) => next),
        colors,
      ),
    ]),
  ].join('\n')
}

function columns(...titles: string[]): Column[] {
  return titles.map((title) => ({ title, align: /\/S$|^CONNECTIONS$|^COUNT$/.test(title) ? 'right' : 'left' }))
}

function fullTime(time: string): string {
  return timeText(Date.parse(time))
}
