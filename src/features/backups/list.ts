import { exitCode, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { refuse } from '#engine/refuse.ts'
import { readSegments, restorableSpans, type RestorableSpan } from '#features/journal/api.ts'
import {
  doubtsAbout,
  backupListing,
  listingWarnings,
  readBackupHosts,
  spansText,
  type BackupJson,
} from '#features/past/api.ts'
import { unreachableNames } from '#session/connect.ts'
import type { CommonOptions } from '#session/options.ts'
import { withSession } from '#session/session.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { columnsOf, fit } from '#ui/fit.ts'
import { jsonText } from '#ui/json.ts'
import { table, type Column } from '#ui/table.ts'
import { cleanLine } from '#ui/text.ts'
import { countText, bytesText } from '#ui/units.ts'

/** The output of `backup list --json`. */
export interface BackupsJson {
  v: 1
  type: 'backups'
  /** The newest first. */
  backups: BackupJson[]
  /**
   * The periods that can be restored with the journal (the saved log of writes), the newest first. Absent without
   * `backup.journal`.
   */
  spans?: RestorableSpan[]
  /** The hosts whose backups could not be listed. */
  unread: string[]
}

/** `backup list`: prints the backups that the hosts have saved, and the periods that can be restored. */
export function backupList(options: CommonOptions): Promise<ExitCode> {
  return withSession({ command: 'backup list', stdout: 'answer' }, options, async (session) => {
    const [hosts, segments] = await Promise.all([readBackupHosts(session), readSegments(session)])
    refuse(session, listingWarnings(hosts))
    for (const host of unreachableNames(session.connections))
      session.emit({ type: 'warning', host, message: 'its backups are not listed, because it cannot be reached' })
    const listing = backupListing(hosts)
    const { backups } = listing
    const unread = listing.unread.map(({ host }) => host)
    const spans = session.cluster.backup?.journalS === undefined ? undefined : restorableSpans(backups, segments)
    const json: BackupsJson = { v: 1, type: 'backups', backups, ...(spans && { spans }), unread }
    const hasCopyWith = session.cluster.backup?.copyWith !== undefined
    session.answer(
      `${options.json === true ? jsonText(json) : fit(await textOf(json, hosts.length, hasCopyWith), columnsOf(process.stdout))}\n`,
    )
    // Fail if no host could be read, or if the listing failed on a host that was reached.
    const hasFailed = unread.length === hosts.length || listing.unread.some(({ isUnreachable }) => !isUnreachable)
    return hasFailed ? exitCode.failed : exitCode.done
  })
}

async function textOf(
  { backups, spans, unread }: BackupsJson,
  hostCount: number,
  hasCopyWith: boolean,
): Promise<string> {
  const unreadText = `the backups on ${unread.join(', ')} are unknown, as they could not be read`
  if (backups.length === 0 && unread.length > 0)
    return unread.length === hostCount ? unreadText : `${unreadText}; the other hosts have none`
  const text = await tableOf(backups, hasCopyWith)
  if (unread.length === 0) return text + journalFooter(spans)
  return `${text}\n\n! ${unreadText}${spans?.length ? journalFooter(spans) : ''}`
}

function journalFooter(spans: readonly RestorableSpan[] | undefined): string {
  if (spans === undefined) return ''
  if (spans.length === 0) return '\n\nThe journal continues no backup yet.'
  const lines = spansText(spans).map((line) => `  ${line}`)
  return ['\n', 'With the journal, --at and --revision restore any moment from:', ...lines].join('\n')
}

/** The name of a backup ends with its host, and a footnote explains a suspect one. */
const columns: Column[] = [
  { title: 'BACKUP' },
  { title: 'HOST', optional: 1 },
  { title: 'MEMBER', optional: 2 },
  { title: 'CLUSTER ID', optional: 3 },
  { title: 'REVISION' },
  { title: 'KEYS' },
  { title: 'SIZE', optional: 5 },
  { title: 'SAME AS', optional: 4 },
  { title: 'TESTED' },
  { title: 'COPIED' },
]

async function tableOf(backups: readonly BackupJson[], hasCopyWith: boolean): Promise<string> {
  if (backups.length === 0) return `there is no backup yet; to save one now: ${suggest`backup now`}`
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
      copied === null ? (backup.copyFailed ? 'failed' : hasCopyWith ? 'no' : '–') : 'yes',
    ]
  })
  const remarks = backups.flatMap((backup) => remarksOn(backup).map((remark) => `! ${cleanLine(remark)}`))
  const text = table(columns, rows, { colors: await loadColorsFor('stdout'), maxWidth: columnsOf(process.stdout) })
  return [text, ...(remarks.length === 0 ? [] : ['', ...remarks])].join('\n')
}

/** The footnotes for a backup. `drop` is set if many keys were deleted between this backup and the next. */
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
