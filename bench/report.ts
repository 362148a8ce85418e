import type { Many } from './many.ts'
import { markdownTable } from './markdown-table.ts'
import type { Figure } from './median.ts'
import { linkText, type Measured } from './situation.ts'
import type { Steps } from './steps.ts'
import { isPlain, verdicts, type Results } from './targets.ts'
import type { Work } from './tools.ts'

export interface Report extends Results {
  date: string
  machine: { processor: string; cores: number; memoryGiB: number; kernel: string }
  versions: Record<string, string>
  rounds: number
  steps?: readonly Steps[]
}

/** Returns the text for the terminal. */
export function reportText(report: Report): string {
  const { measured, many, steps = [] } = report
  return [
    aboutText(report),
    ...section('Seconds: median (least–most)', secondsTable(measured)),
    ...section('CPU seconds: controller + all hosts', tableByTool(measured, cpuText)),
    ...section('Targets', verdictTable(report)),
    ...section('Cost on the controller, and bytes to and from each host', costTable(measured)),
    ...section('Processes and threads started on one host', processesTable(measured)),
    ...section('Phases of an `up` for a new cluster', phasesTable(measured, 'fresh')),
    ...section('Phases of an `up` without changes', phasesTable(measured, 'noop')),
    ...section('Phases of `rotate-certs`', phasesTable(measured, 'rotate')),
    ...section('What the transfer and the precautions cost', stepsText(steps)),
    ...(many === undefined ? [] : section('Many clusters in one `status`', manyText(many))),
  ].join('\n\n')
}

function aboutText({ date, machine, versions, rounds }: Report): string {
  const about = `${date.slice(0, 10)}, ${rounds} rounds on ${machine.cores} cores (${machine.processor}), controller and hosts together, Linux ${machine.kernel}`
  const used = Object.entries(versions).map(([name, version]) => `${name} ${version}`)
  return `${about}; ${used.join(', ')}.`
}

function section(title: string, text: string | undefined): string[] {
  return text === undefined ? [] : [`## ${title}`, text]
}

export function secondsTable(measured: readonly Measured[]): string | undefined {
  return tableByTool(measured, ({ seconds }) => figureText(seconds))
}

function cpuText({ cpuSeconds, hostsCpuSeconds }: Measured): string {
  return `${cpuSeconds.toFixed(2)} + ${numberText(hostsCpuSeconds, 2)}`
}

function processesTable(measured: readonly Measured[]): string | undefined {
  const counted = measured.filter(({ rttMs, processes }) => rttMs === 0 && processes !== undefined)
  return tableByTool(counted, ({ processes }) => numberText(processes, 0))
}

function tableByTool(measured: readonly Measured[], textOf: (measured: Measured) => string): string | undefined {
  if (measured.length === 0) return undefined
  const tools = [...new Set(measured.map(({ tool }) => tool))]
  const rows = [...Map.groupBy(measured, placeText)].map(([label, same]) => {
    const texts = new Map(same.map((each) => [each.tool, textOf(each)]))
    return [label, ...tools.map((tool) => texts.get(tool) ?? '–')]
  })
  return markdownTable(['work', ...tools], rows)
}

function placeText(measured: Measured): string {
  return `${measured.work}, ${measured.hosts} hosts, ${linkText(measured)}`
}

function figureText({ median, least, most }: Figure): string {
  return `${median.toFixed(2)} (${least.toFixed(2)}–${most.toFixed(2)})`
}

function verdictTable(results: Results): string | undefined {
  const all = verdicts(results)
  if (all.length === 0) return undefined
  const rows = all.map(({ what, value, limit, unit, isWithin }) => [
    what,
    `${value.toFixed(2)} ${unit}`,
    `${limit} ${unit}`,
    isWithin ? 'met' : 'missed',
  ])
  const whys = new Set(all.filter(({ isWithin }) => !isWithin).map(({ why }) => `- ${why}`))
  return [markdownTable(['what', 'measured', 'at most', ''], rows), ...whys].join('\n\n')
}

/** Shows only the link with the longest round trip, where the number of round trips matters. The JSON file has all others. */
function costTable(measured: readonly Measured[]): string | undefined {
  const plain = measured.filter(isPlain)
  if (plain.length === 0) return undefined
  const longestMs = Math.max(...plain.map(({ rttMs }) => rttMs))
  const shown = plain.filter(({ rttMs }) => rttMs === longestMs)
  const rows = shown.map((each) => [
    placeText(each),
    each.tool,
    each.cpuSeconds.toFixed(2),
    each.memoryMiB.toFixed(0),
    numberText(each.sentMiB, 2),
    numberText(each.receivedMiB, 2),
    numberText(each.commands, 0),
    numberText(roundTrips(each, measured), 1),
  ])
  return markdownTable(['work', 'tool', 'CPU s', 'MiB', 'MiB sent', 'MiB received', 'commands', 'round trips'], rows)
}

/** Computes the number of sequential round trips: the additional seconds on the longer link, divided by its round-trip time. */
function roundTrips(far: Measured, measured: readonly Measured[]): number | undefined {
  const near = measured.find(
    (each) => isPlain(each) && each.tool === far.tool && each.work === far.work && each.rttMs === 0,
  )
  return near === undefined || far.rttMs === 0
    ? undefined
    : (far.seconds.median - near.seconds.median) / (far.rttMs / 1000)
}

function phasesTable(measured: readonly Measured[], work: Work): string | undefined {
  const profiled = measured.flatMap((each) =>
    each.work === work && each.phases !== undefined ? [{ ...each, phases: each.phases }] : [],
  )
  const [first] = profiled
  if (first === undefined) return undefined
  return markdownTable(
    ['work', ...Object.keys(first.phases)],
    profiled.map((each) => [placeText(each), ...Object.values(each.phases).map((seconds) => seconds.toFixed(2))]),
  )
}

function stepsText(steps: readonly Steps[]): string | undefined {
  const [first] = steps
  if (first === undefined) return undefined
  const table = markdownTable(
    ['step', ...steps.map(linkText)],
    Object.keys(first.seconds).map((step) => [step, ...steps.map(({ seconds }) => numberText(seconds[step], 2))]),
  )
  return `Seconds of each step alone, on three hosts at once. Each figure includes an empty command; in a real run, steps share their commands.\n\n${table}`
}

function manyText({ steps }: Many): string {
  const rows = steps.map(({ from, to, seconds, cpuMsPerHost, memoryMiBPerHost }) => [
    String(to),
    seconds.toFixed(1),
    `${((1000 * seconds) / to).toFixed(0)} ms`,
    `${cpuMsPerHost.toFixed(1)} ms (from ${from} hosts on)`,
    `${memoryMiBPerHost.toFixed(2)} MiB`,
  ])
  const table = markdownTable(
    ['hosts', 'seconds', 'time per host', 'CPU of each further host', 'memory of each further host'],
    rows,
  )
  return `CPU and memory are those of the controller, without the SSH logins. All inventories name the same three hosts and the same \`pki/\`, whose
certificates are parsed only once. The time includes the work of these hosts, on the same cores.\n\n${table}`
}

function numberText(value: number | undefined, digits: number): string {
  return value === undefined ? '–' : value.toFixed(digits)
}
