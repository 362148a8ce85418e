import { createHash } from 'node:crypto'
import { homedir } from 'node:os'
import { dirname } from 'node:path'

import { exitCode, refusedError } from '#base/errors.ts'
import { quoteIfNeeded } from '#base/quote.ts'
import type { Cluster } from '#inventory/model.ts'
import { dayS, intervalText, longestRunS } from '../interval.ts'
import { stableProgram } from './stable-paths.ts'

/** How a schedule starts `maintain`. */
export interface Job {
  cluster: string
  inventory: string
  directory: string
  /** The words without options. */
  words: string[]
  /** It has no secrets, and no SSH agent, which ends with the user's session. */
  environment: Record<string, string>
}

export function jobOf({ name, file }: Pick<Cluster, 'name' | 'file'>, program = stableProgram()): Job {
  const variables: NodeJS.ProcessEnv = { ...process.env, PATH: program.searchPath }
  const kept = ['PATH', 'XDG_CACHE_HOME', 'XDG_STATE_HOME'].flatMap((key) => {
    const value = variables[key]
    return value === undefined ? [] : [[key, value] as const]
  })
  return {
    cluster: name,
    inventory: file,
    directory: dirname(file),
    words: [...program.words, 'maintain', file],
    environment: { HOME: homedir(), ...Object.fromEntries(kept) },
  }
}

/** The mark by which a unit is recognised as that of this inventory. */
export function markOf({ inventory }: Job): string {
  return `# Written by etcd-deploy maintain --install for ${JSON.stringify(inventory)}\n`
}

/**
 * The type is `simple`, because systemd before 244 refuses to restart a `oneshot` service. The time limit ends a run
 * that cannot stop itself.
 */
export function serviceText(job: Job, everyS: number, secretsFile: string): string {
  const own = ['Type=simple', `RuntimeMaxSec=${longestRunS(everyS) + 120}s`, ...(everyS >= 3600 ? retries : [])]
  return unitText(job, ['--every', intervalText(everyS)], secretsFile, own)
}

/**
 * After a boot or a suspend, the missed run may start before the network works: a user's systemd has no
 * `network-online.target`. The start limit ends the retries of a lasting failure. It holds for the timer too, so it
 * must pass before the next regular run.
 */
const retries = [
  'Restart=on-failure',
  'RestartSec=3min',
  `RestartPreventExitStatus=${exitCode.differs}`,
  'StartLimitInterval=50min',
  'StartLimitBurst=6',
]

/** `own`: the first settings of the service. */
export function unitText(job: Job, options: readonly string[], secretsFile: string, own: readonly string[]): string {
  const words = [...job.words, ...options]
  return `${markOf(job)}[Unit]
Description=Maintain the etcd cluster ${job.cluster}
Wants=network-online.target
After=network-online.target

[Service]
${own.join('\n')}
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
export function timerText(job: Job, everyS: number): string {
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

/** Cron has no shorter interval than a minute. */
export function cronLine(job: Job, wantedS: number): string {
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

export const nightHour = 3

/**
 * Returns the schedule in UTC. In local time, systemd skips the hour that is repeated in autumn, and skips a whole day
 * if the hour of the nightly run does not exist in spring.
 */
function calendarOf(job: Job, everyS: number): string {
  if (everyS < 60) return `*:*:0/${everyS}`
  if (everyS < 3600) return `*:0/${everyS / 60}:00`
  const night = new Date()
  night.setHours(nightHour, minuteOf(job))
  const time = everyS === dayS ? night.toISOString().slice(11, 16) : `0/${everyS / 3600}:${minuteOf(job)}`
  return `${time}:00`
}

/** Clusters that share hosts or clients should not all restart members at the same moment. */
export function minuteOf({ cluster }: Job): number {
  return createHash('sha256').update(cluster).digest().readUInt16BE() % 60
}

function unitWord(text: string): string {
  return `"${withoutSpecifiers(text).replaceAll(/["\\]/g, '\\$&')}"`
}

function withoutSpecifiers(text: string): string {
  return text.replaceAll('%', '%%')
}
