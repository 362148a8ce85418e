import { createHash } from 'node:crypto'
import { homedir } from 'node:os'
import { dirname } from 'node:path'

import { exitCode, refusedError } from '#base/errors.ts'
import { quoteIfNeeded } from '#base/quote.ts'
import type { Cluster } from '#inventory/model.ts'
import { dayS, intervalText, longestRunS } from '../interval.ts'
import { stableProgram } from './stable-paths.ts'

/** How a systemd timer or cron starts `etcd-deploy maintain`, the command for routine work such as renewals. */
export interface MaintainJob {
  cluster: string
  inventory: string
  directory: string
  /** The command line, without options. */
  words: string[]
  /** Contains no secrets, and no SSH agent, which ends with the user's session. */
  environment: Record<string, string>
}

/** Builds the job for a cluster. `program` has the command line and the PATH with which to start etcd-deploy. */
export function jobOf({ name, file }: Pick<Cluster, 'name' | 'file'>, program = stableProgram()): MaintainJob {
  const variables: NodeJS.ProcessEnv = { ...process.env, PATH: program.searchPath }
  const passedOn = ['PATH', 'XDG_CACHE_HOME', 'XDG_STATE_HOME'].flatMap((key) => {
    const value = variables[key]
    return value === undefined ? [] : [[key, value] as const]
  })
  return {
    cluster: name,
    inventory: file,
    directory: dirname(file),
    words: [...program.words, 'maintain', file],
    environment: { HOME: homedir(), ...Object.fromEntries(passedOn) },
  }
}

/** The comment at the top of each unit file, by which it is recognised as that of this inventory. */
export function markOf({ inventory }: MaintainJob): string {
  return `# Written by etcd-deploy maintain --install for ${JSON.stringify(inventory)}\n`
}

/** The time that a run gets to stop itself after its own limit, before systemd ends it. */
const stopMarginS = 120

/**
 * The service unit for a run every `everyS` seconds. Its type is `simple`, because systemd before 244 refuses to
 * restart a `oneshot` service. The time limit ends a run that cannot stop itself. A failed run is retried only if the
 * next regular one is at least an hour away.
 */
export function maintainServiceText(job: MaintainJob, everyS: number, secretsFile: string): string {
  const serviceLines = [
    'Type=simple',
    `RuntimeMaxSec=${longestRunS(everyS) + stopMarginS}s`,
    ...(everyS >= 3600 ? retries : []),
  ]
  return maintainUnitText(job, ['--every', intervalText(everyS)], secretsFile, serviceLines)
}

/**
 * A run that was missed during a shutdown or suspend may start before the network works, as a user's systemd has no
 * `network-online.target`. So failed runs are retried, except after `exitCode.differs`, which means that a person is
 * needed. The start limit ends the retries of a lasting failure. It also blocks starts by the timer, so its interval is
 * shorter than an hour.
 */
const retries = [
  'Restart=on-failure',
  'RestartSec=3min',
  `RestartPreventExitStatus=${exitCode.differs}`,
  'StartLimitInterval=50min',
  'StartLimitBurst=6',
]

/**
 * Builds the service unit. `serviceLines` are the first settings of the section [Service]. In the arguments of
 * `ExecStart`, each `$` is doubled, so that systemd expands no variable. `secretsFile` is an optional file in which the
 * user can set variables with secrets.
 */
export function maintainUnitText(
  job: MaintainJob,
  options: readonly string[],
  secretsFile: string,
  serviceLines: readonly string[],
): string {
  const words = [...job.words, ...options]
  return `${markOf(job)}[Unit]
Description=Maintain the etcd cluster ${job.cluster}
Wants=network-online.target
After=network-online.target

[Service]
${serviceLines.join('\n')}
ExecStart=${words.map((word, index) => unitWord(index === 0 ? word : word.replaceAll('$', '$$$$'))).join(' ')}
WorkingDirectory=${withoutSpecifiers(job.directory)}
Environment=${Object.entries(job.environment)
    .map(([key, value]) => unitWord(`${key}=${value}`))
    .join(' ')}
EnvironmentFile=-${withoutSpecifiers(secretsFile)}
UnsetEnvironment=SSH_AUTH_SOCK
`
}

/** `Persistent` makes up for a run that was missed while the machine was off. */
export function maintainTimerText(job: MaintainJob, everyS: number): string {
  return `${markOf(job)}[Unit]
Description=Maintain the etcd cluster ${job.cluster} every ${intervalText(everyS)}

[Timer]
OnCalendar=${calendarOf(job, everyS)} UTC
AccuracySec=1s
Persistent=true

[Install]
WantedBy=timers.target
`
}

/** The line for the crontab. An interval below a minute is rounded up, as cron has no shorter one. */
export function cronLine(job: MaintainJob, wantedS: number): string {
  const everyS = Math.max(60, wantedS)
  const minute = minuteOf(job)
  const hours = everyS === dayS ? `0${nightHour}` : `*/${everyS / 3600}`
  const times = everyS < 3600 ? `*/${everyS / 60} *` : `${minute} ${hours}`
  const variables = Object.entries(job.environment).map(([key, value]) => `${key}=${quoteIfNeeded(value)}`)
  const words = [...job.words, '--every', intervalText(everyS)].map(quoteIfNeeded)
  const command = `cd ${quoteIfNeeded(job.directory)} && ${[...variables, ...words].join(' ')}`.replaceAll('%', '\\%')
  const bytes = Buffer.byteLength(command)
  if (bytes > longestCronCommand)
    throw refusedError({
      message: `the command for cron would have ${bytes} bytes, and cron refuses or cuts one of about 1,000`,
      next: [
        `use a PATH with only the programs that your inventory needs: PATH=/usr/local/bin:/usr/bin:/bin ${[...job.words, '--install'].map(quoteIfNeeded).join(' ')}`,
        'or move the inventory to a shorter path',
      ],
    })
  return `${times} * * *  ${command}`
}

/** Vixie cron and most of its descendants read a command into a buffer of 1,000 bytes (`MAX_COMMAND`). */
const longestCronCommand = 990

/** The local hour of a daily run. */
export const nightHour = 3

/**
 * Returns the schedule in UTC. In local time, systemd skips the hour that is repeated in autumn, and skips a whole day
 * if the hour of the nightly run does not exist in spring.
 */
function calendarOf(job: MaintainJob, everyS: number): string {
  if (everyS < 60) return `*:*:0/${everyS}`
  if (everyS < 3600) return `*:0/${everyS / 60}:00`
  const night = new Date()
  night.setHours(nightHour, minuteOf(job))
  const time = everyS === dayS ? night.toISOString().slice(11, 16) : `0/${everyS / 3600}:${minuteOf(job)}`
  return `${time}:00`
}

/**
 * Derives the minute of the runs from the cluster's name, so that clusters that share hosts or clients do not all
 * restart members at the same moment.
 */
export function minuteOf({ cluster }: MaintainJob): number {
  return createHash('sha256').update(cluster).digest().readUInt16BE() % 60
}

function unitWord(text: string): string {
  return `"${withoutSpecifiers(text).replaceAll(/["\\]/g, '\\$&')}"`
}

function withoutSpecifiers(text: string): string {
  return text.replaceAll('%', '%%')
}
