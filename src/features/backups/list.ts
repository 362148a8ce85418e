import { exitCode, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { refuse } from '#engine/refuse.ts'
import { readSegments, restorableSpans, type RestorableSpan } from '#features/journal/api.ts'
import {
  doubtsAbout,
  listingOf,
  listingWarnings,
  readBackupHosts,
  spansText,
  type BackupJson,
} from '#features/past/api.ts'
import { unreachable } from '#session/connect.ts'
import type { CommonOptions } from '#session/options.ts'
import { withSession } from '#session/session.ts'
import { colorsOf } from '#ui/colors.ts'
import { jsonText } from '#ui/json.ts'
import { table } from '#ui/table.ts'
import { cleanLine } from '#ui/text.ts'
import { countText, bytesText } from '#ui/units.ts'

/** The output of `backup list --json`. */
export interface BackupsJson {
  v: 1
  type: 'backups'
  /** The newest first. */
  backups: BackupJson[]
  /** The times to which the journal can restore, the newest first. Absent without `backup.journal`. */
  spans?: RestorableSpan[]
  /** The hosts whose backups could not be listed. */
  unread: string[]
}

export function backupList(options: CommonOptions): Promise<ExitCode> {
  return withSession({ command: 'backup list', stdout: 'answer' }, options, async (session) => {
    const [hosts, segments] = await Promise.all([readBackupHosts(session), readSegments(session)])
    refuse(session, listingWarnings(hosts))
    for (const host of unreachable(session.connections))
      session.emit({ type: 'warning', host, message: 'its backups are not listed, because it cannot be reached' })
    const listing = listingOf(hosts)
    const { backups } = listing
    const unread = listing.unread.map(({ host }) => host)
    const spans = session.cluster.backup?.journalS === undefined ? undefined : restorableSpans(backups, segments)
    const json: BackupsJson = { v: 1, type: 'backups', backups, ...(spans && { spans }), unread }
    const areCopied = session.cluster.backup?.copyWith !== undefined
    session.answer(`${options.json === true ? jsonText(json) : await textOf(json, hosts.length, areCopied)}\n`)
    const hasFailed = unread.length === hosts.length || listing.unread.some(({ isUnreachable }) => !isUnreachable)
    return hasFailed ? exitCode.failed : exitCode.done
  })
}

async function textOf({ backups, spans, unread }: BackupsJson, hosts: number, areCopied: boolean): Promise<string> {
  const unknown = `the backups on ${unread.join(', ')} are unknown, as they could not be read`
  if (backups.length === 0 && unread.length > 0)
    return unread.length === hosts ? unknown : `${unknown}; the other hosts have none`
  const text = await tableOf(backups, areCopied)
  if (unread.length === 0) return text + belowTable(spans)
  return `${text}\n\n! ${unknown}${spans?.length ? belowTable(spans) : ''}`
}

function belowTable(spans: readonly RestorableSpan[] | undefined): string {
  if (spans === undefined) return ''
  if (spans.length === 0) return '\n\nThe journal continues no backup yet.'
  const lines = spansText(spans).map((line) => `  ${line}`)
  return ['\n', 'With the journal, --at and --revision restore any moment from:', ...lines].join('\n')
}

async function tableOf(backups: readonly BackupJson[], areCopied: boolean): Promise<string> {
  if (backups.length === 0) return `there is no backup yet; to save one now: ${suggest`backup now`}`
  const titles = ['BACKUP', 'HOST', 'MEMBER', 'CLUSTER ID', 'REVISION', 'KEYS', 'SIZE', 'SAME AS', 'TESTED', 'COPIED']
  const rows = backups.map((backup) => {
    const { name, host, member, clusterId, revision, keys, sizeBytes, comparedWith, tested, copied } = backup
    return [
      remarksOn(backup).length === 0 ? name : `${name} !`,
      host,
      member,
      clusterId,
      String(revision),
      keys === null ? '–' : String(keys),
      bytesText(sizeBytes),
      backup.suspect === null ? (comparedWith ?? '–') : 'suspect',
      tested === null ? 'no' : tested.slice(0, 10),
      copied === null ? (backup.copyFailed ? 'failed' : areCopied ? 'no' : '–') : 'yes',
    ]
  })
  const remarks = backups.flatMap((backup) => remarksOn(backup).map((remark) => `! ${cleanLine(remark)}`))
  const columns = titles.map((title) => ({ title }))
  const width = process.stdout.isTTY ? { maxWidth: process.stdout.columns } : {}
  const text = table(columns, rows, { colors: await colorsOf('stdout'), ...width })
  return [text, ...(remarks.length === 0 ? [] : ['', ...remarks])].join('\n')
}

function remarksOn(backup: BackupJson): string[] {
  const { name, keys, drop, isFutureDated } = backup
  const until = drop?.keptUntil?.slice(0, 10)
  const kept = until === undefined ? '' : `; it stays until ${until}`
  return [
    ...doubtsAbout(backup).map(({ error }) => error.message),
    ...(isFutureDated ? [`${name} has a date in the future`] : []),
    ...(drop === null
      ? []
      : [`${name} is the last backup before a drop from ${keys} to ${countText(drop.keys, 'key')}${kept}`]),
  ]
}
