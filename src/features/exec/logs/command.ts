import { usageError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { withHostOutput, type HostOutputOptions } from '#session/host-output-session.ts'
import { runOnHosts } from '../run-on-hosts.ts'

export interface LogsOptions extends HostOutputOptions {
  follow?: true
  since?: string
}

export function logs(options: LogsOptions): Promise<number> {
  return withHostOutput({ command: 'logs' }, options, (hosts) => {
    const words = journalWords(hosts.cluster.service.name, options)
    return runOnHosts(hosts, words, {
      what: 'read the journal',
      json: options.json === true,
      isJournal: options.follow !== true,
    })
  })
}

/** Uses UTC, because the hosts may have different time zones. */
export function journalWords(service: string, { follow, since }: Pick<LogsOptions, 'follow' | 'since'>): string[] {
  return [
    'sh',
    '-c',
    readLog,
    'logs',
    `${service}.service`,
    since === undefined ? '' : dateWord(sinceWord(since)),
    follow === true ? '-F' : '',
    '--no-pager',
    '--quiet',
    '--utc',
    '--output=short-iso',
    ...(since === undefined ? ['--lines=100'] : ['--lines=all', `--since=${sinceWord(since)}`]),
    ...(follow === true ? ['--follow'] : []),
  ]
}

export const findLog = shellFile(import.meta.url, './find-log.sh')
const readLog = shellFile(import.meta.url, './read-log.sh')

/** Converts `10m` and times with a time zone, which older versions of journalctl reject. */
function sinceWord(since: string): string {
  if (/^(\d+(\.\d+)?(s|m|h|d|w))+$/.test(since)) return `-${since}`
  if (/^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:?\d\d)$/.test(since)) {
    const ms = Date.parse(since)
    if (Number.isFinite(ms)) return `@${Math.floor(ms / 1000)}`
  }
  if (since.trim() !== '') return since
  throw usageError(
    '--since: the time is empty',
    "examples: --since 10m, --since '2026-11-21 12:00', --since 2026-11-21T12:00:00Z",
  )
}

const unitSeconds: Record<string, number> = { s: 1, m: 60, min: 60, h: 3600, d: 86_400, w: 604_800 }

/** `date` reads most times like journalctl, but not `-10m`, and its days do not begin at midnight. */
function dateWord(word: string): string {
  if (word === 'today' || word === 'yesterday') return `${word} 00:00`
  if (!/^-([\d.]+(min|[smhdw]))+$/.test(word)) return word
  const parts = [...word.matchAll(/([\d.]+)([a-z]+)/g)]
  const seconds = parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (unitSeconds[unit] ?? 0), 0)
  return `${Math.ceil(seconds)} seconds ago`
}
