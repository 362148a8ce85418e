import { usageError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { KeySpool } from '#etcd/kv/spool.ts'
import { momentOf, type Moment } from '#etcd/moment.ts'

/** The command-line options that select a past state of the keys. */
export interface MomentOptions {
  at?: string
  revision?: string
  from?: string
  skipHashCheck?: true
}

/** The state that the user asks for: a time, a revision, or the backup or file in `--from`. */
export type WantedPast = Moment | { kind: 'from'; from: string; revision: number | undefined; skipHashCheck: boolean }

/** Where the old keys came from. */
export interface SourceJson {
  kind: 'history' | 'backup' | 'journal' | 'file'
  revision: number
  /** The backup or the file. The kind `journal` means this backup plus the saved log of later writes. */
  name: string | null
  /** With `--at`: the latest time at which the cluster is known to have had this revision or a later one. RFC 3339. */
  knownAt: string | null
}

/** Keys as they were at an earlier moment. */
export interface Past {
  source: SourceJson
  /** The temporary file with the keys and values. */
  spool: KeySpool
  /** Describes the gap of the journal in which the wanted time lies. */
  gap?: string | undefined
  /** How much earlier than the wanted time this state may be. */
  earlyMs?: number
  /** The member IDs in the snapshot, if the keys came from one. */
  memberIds?: string[]
}

/** Returns undefined if the options select no past state. */
export function wantedOf(options: MomentOptions): WantedPast | undefined {
  const moment = momentOf(options)
  if (options.from === undefined) return moment
  const revision = moment?.kind === 'revision' ? moment.revision : undefined
  return { kind: 'from', from: options.from, revision, skipHashCheck: options.skipHashCheck === true }
}

/** Like `wantedOf`, for a command that cannot work without a past state. */
export function neededMoment(options: MomentOptions): WantedPast {
  const wanted = wantedOf(options)
  if (wanted !== undefined) return wanted
  throw usageError('name a moment: --at TIME, --revision N or --from BACKUP', `to find one: ${suggest`keys log`}`)
}

export function pastSourceText({ kind, revision, name }: SourceJson): string {
  const origin = {
    history: "etcd's history",
    backup: `the backup ${name}`,
    journal: `the backup ${name} and the journal`,
    file: name,
  }
  return `revision ${revision}, from ${origin[kind]}`
}
