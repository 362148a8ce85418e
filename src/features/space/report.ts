import { suggest } from '#base/suggest.ts'
import { retentionAdvice, type Compactor } from '#observe/data/compactor.ts'
import { table } from '#ui/table.ts'
import { cleanLine } from '#ui/text.ts'
import { bytesText } from '#ui/units.ts'
import type { KeysJson } from './keys.ts'

/** The output of `space --json`. */
export interface SpaceJson {
  v: 1
  type: 'space'
  /** The members that answer. */
  members: MemberSpace[]
  /** The nodes whose members do not answer. */
  silent: string[]
  /** The alarm NOSPACE is active. */
  outOfSpace: boolean
  compactedBy: Compactor
  /** The hosts whose backups could not be listed, so that the growth leaves them out. Absent if there are none. */
  backupsUnread?: string[]
  /** Null without `--keys`. */
  keys: KeysJson | null
}

interface MemberSpace {
  name: string
  sizeBytes: number
  inUseBytes: number | null
  /** Null if the quota is switched off. */
  quotaBytes: number | null
  /** Null if there are too few backups to compute it. */
  growthBytesPerDay: number | null
  /** The day on which the quota is reached, as YYYY-MM-DD. Null if it is unknown, or more than ten years away. */
  fullOn: string | null
  /** `space --reclaim` would defragment the member even without a compaction. */
  fragmented: boolean
}

type TableStyle = Parameters<typeof table>[2]

export function spaceReportText(space: SpaceJson, style: TableStyle): string {
  const rows = space.members.map(({ name, sizeBytes, inUseBytes, quotaBytes, growthBytesPerDay, fullOn }) => [
    name,
    bytesText(sizeBytes),
    inUseBytes === null ? '–' : bytesText(inUseBytes),
    quotaBytes === null ? 'none' : `${Math.round((100 * sizeBytes) / quotaBytes)}% of ${bytesText(quotaBytes)}`,
    growthBytesPerDay === null ? '–' : bytesText(growthBytesPerDay),
    fullOn ?? (growthBytesPerDay === null ? '–' : 'not in 10 years'),
  ])
  const silent = space.silent.map((name) => [name, '–', '–', '–', '–', '–'])
  return [
    table(columns('MEMBER', 'SIZE', 'IN USE', 'QUOTA', 'GROWTH PER DAY', 'FULL ON'), [...rows, ...silent], style),
    ...(space.keys === null ? [] : [keysText(space.keys, style)]),
    remarks(space).join('\n'),
  ].join('\n\n')
}

function keysText({ backup, revision, prefixes }: KeysJson, style: TableStyle): string {
  const rows = prefixes.map(({ prefix, keys, revisions, sizeBytes }) => [
    prefix || '(others)',
    String(keys ?? '–'),
    String(revisions),
    bytesText(sizeBytes),
  ])
  const source = backup === null ? 'a new snapshot' : `the backup ${cleanLine(backup)}`
  return `The largest prefixes in ${source}, at revision ${revision}:\n${table(columns('PREFIX', 'KEYS', 'REVISIONS', 'SIZE'), rows, style)}`
}

function remarks({ members, outOfSpace, compactedBy, backupsUnread }: SpaceJson): string[] {
  const lines = [compactionText(compactedBy)]
  if (members.some(({ growthBytesPerDay }) => growthBytesPerDay === null))
    lines.push(
      backupsUnread
        ? `The growth is unknown, and the backups on ${backupsUnread.join(', ')} could not be read.`
        : 'The growth is unknown until a host has backups that are an hour apart.',
    )
  if (outOfSpace) lines.push(`The alarm NOSPACE stops all writes. To end it: ${suggest`space --reclaim`}`)
  else if (members.some(({ fragmented }) => fragmented))
    lines.push(`To return the unused space to the disk: ${suggest`space --reclaim`}`)
  return lines
}

function compactionText(compactor: Compactor): string {
  return {
    etcd: 'etcd compacts the history by itself.',
    'kube-apiserver': 'kube-apiserver compacts the history.',
    none: `Neither etcd nor kube-apiserver compacts the history: ${retentionAdvice()}`,
    unknown: 'It is unknown whether the history is compacted, as no member has answered.',
  }[compactor]
}

function columns(...titles: string[]): Parameters<typeof table>[0] {
  return titles.map((title, index) => ({ title, align: index === 0 ? 'left' : 'right' }))
}
