import type { RunEvent } from '#engine/events.ts'
import { adviceOf, phraseOf } from '#ui/phrases.ts'
import { clean, truncate } from '#ui/text.ts'
import { eventOnLine } from '../instruments/kill-events.ts'
import type { RecentRun } from '../instruments/recent-runs.ts'
import { problemText } from '../integration/support/run-events.ts'
import type { Journal } from './journals.ts'
import { redact } from './redact.ts'

export interface Failure {
  /** Unix time at which the test or suite started. */
  startedMs: number
  nowMs: number
  runs: readonly RecentRun[]
  journals: readonly Journal[]
  /** The command that runs the test alone. */
  command: string
  secrets: readonly string[]
}

const shownLines = 15
const width = 240

/** Returns facts that help to explain a failure. They are shown below the assertion. */
export function failureReport({ startedMs, nowMs, runs, journals, command, secrets }: Failure): string {
  const runsOfTest = runs.filter((run) => run.startedMs >= startedMs)
  // A test that only checks the result of beforeAll runs no command itself.
  const shown = runsOfTest.length > 0 ? runsOfTest : runs.slice(-1)
  const title = runsOfTest.length > 0 ? 'Last etcd-deploy commands' : 'Last etcd-deploy command, before this test'
  return [
    ...(shown.length > 0 ? [`${title}:`, ...shown.flatMap((run) => runLines(run, nowMs, secrets)), ''] : []),
    ...journals.flatMap((journal) => journalText(journal, secrets)),
    'Run it alone:',
    `  ${command}`,
  ].join('\n')
}

function runLines(run: RecentRun, nowMs: number, secrets: readonly string[]): string[] {
  const text = [run.stdout, run.stderr].map((pieces) => Buffer.concat(pieces).toString().trimEnd()).join('\n')
  // The text must be redacted first, because the last lines may be the end of a private key.
  const lines = redact(text, secrets).split('\n').flatMap(outputLine)
  return [
    `  ${redact(['etcd-deploy', ...run.args].join(' '), secrets)}: ${endOf(run, nowMs)}`,
    ...lastOf(lines, shownLines).map((line) => `    ${line}`),
  ]
}

function endOf({ ended, startedMs }: RecentRun, nowMs: number): string {
  if (ended === undefined) return `still running after ${((nowMs - startedMs) / 1000).toFixed(1)} s`
  const { code, signal, seconds } = ended
  return `${code === null ? `ended by ${signal}` : `exit code ${code}`} after ${seconds.toFixed(1)} s`
}

/** Shows events of `--json` in words. */
function outputLine(line: string): string[] {
  const event = eventOnLine(line)
  if (event === undefined) return [line]
  if (isFrequent(event)) return []
  const text = event.type === 'error' ? problemText({ events: [event] }) : (phraseOf(event) ?? line)
  return [...text.split('\n'), ...adviceOf(event)]
}

function isFrequent({ type }: RunEvent): boolean {
  return type === 'progress' || type === 'command'
}

function journalText({ host, text }: Journal, secrets: readonly string[]): string[] {
  // etcd traces every slow request, which would hide all other lines on a busy machine.
  const lines = redact(text, secrets)
    .split('\n')
    .filter((line) => !line.includes('"caller":"traceutil/'))
    .map((line) => line.replace(etcdFields, '$1: $2 '))
  const last = lastOf(lines, shownLines)
  return last.length === 0 ? [] : [`Journal of ${host}:`, ...last.map((line) => `  ${line}`), '']
}

/** The journal already contains the time. */
const etcdFields = /\{"level":"(\w+)","ts":"[^"]*","caller":"[^"]*","msg":"((?:[^"\\]|\\.)*)",?/

function lastOf(lines: string[], count: number): string[] {
  return lines
    .filter((line) => line.trim() !== '')
    .slice(-count)
    .map((line) => truncate(clean(line), width))
}
