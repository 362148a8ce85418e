import { shellFile } from '#base/shell-file.ts'
import { dayS } from '../interval.ts'
import { minuteOf, nightHour, type MaintainJob } from './job.ts'

/** The settings of a LaunchAgent that runs `maintain` on macOS. */
export interface Agent {
  label: string
  /** The command-line options for `maintain`. */
  options: readonly string[]
  /** An optional file in which the user can set variables with secrets. */
  secretsFile: string
  stdout: string
  stderr: string
  /** Without an interval, the agent runs only when it is loaded. */
  everyS?: number
  /** A file that the agent creates when it ends. */
  endFile?: string
}

/** Returns the property list of a LaunchAgent. `RunAtLoad` makes up for a run that was missed while the Mac was off. */
export function agentText(
  job: MaintainJob,
  { label, options, secretsFile, stdout, stderr, everyS, endFile }: Agent,
): string {
  // After sleep, a run may start before the network works. So retry it, unless the next one is less than an hour away.
  const attempts = everyS !== undefined && everyS >= 3600 ? '6' : '1'
  const args = [job.directory, secretsFile, attempts, endFile ?? '', ...job.words, ...options]
  const agent = {
    Label: label,
    ProgramArguments: ['/bin/sh', '-c', wrapper, label, ...args],
    EnvironmentVariables: job.environment,
    StandardOutPath: stdout,
    StandardErrorPath: stderr,
    RunAtLoad: true,
    ...(everyS !== undefined && { StartCalendarInterval: timesOf(job, everyS) }),
  } as const
  return `<?xml version="1.0" encoding="UTF-8"?>\n<plist version="1.0">\n${xmlOf(agent)}\n</plist>\n`
}

/** Whether the property list in `text` runs `maintain` for this job's inventory. */
export function isAgentFor({ inventory }: MaintainJob, text: string): boolean {
  return text.includes(`${xmlOf('maintain')}\n${xmlOf(inventory)}`)
}

/** After sleep, launchd makes up for a missed time of the calendar, but not for one of `StartInterval`. */
function timesOf(job: MaintainJob, everyS: number): Record<string, number>[] {
  const steps = (periodS: number, unitS: number): number[] =>
    Array.from({ length: periodS / everyS }, (_, index) => (index * everyS) / unitS)
  if (everyS < 3600) return steps(3600, 60).map((Minute) => ({ Minute }))
  return (everyS === dayS ? [nightHour] : steps(dayS, 3600)).map((Hour) => ({ Hour, Minute: minuteOf(job) }))
}

type Value = string | number | true | readonly Value[] | { readonly [key: string]: Value }

function xmlOf(value: Value): string {
  if (value === true) return '<true/>'
  if (typeof value === 'number') return `<integer>${value}</integer>`
  if (typeof value === 'string') return `<string>${value.replaceAll(/[&<>]/g, (sign) => entities[sign] ?? '')}</string>`
  if (Array.isArray(value)) return ['<array>', ...value.map(xmlOf), '</array>'].join('\n')
  const entries = Object.entries(value).map(([key, each]) => `<key>${key}</key>${xmlOf(each)}`)
  return ['<dict>', ...entries, '</dict>'].join('\n')
}

const entities: Record<string, string> = { '&': '&amp;', '<': '&lt;', '>': '&gt;' }

/** A shell script that changes the directory, loads `secretsFile`, and runs the command with retries. */
const wrapper = shellFile(import.meta.url, './launch-agent.sh')
