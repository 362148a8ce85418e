import { join } from 'node:path'

import type { Session } from '#session/session.ts'
import type { BackupJson } from './backup-model.ts'

/** The allowed names of backups. A name becomes part of a path on the controller, and a word in suggested commands. */
export const plainName = /^[A-Za-z0-9][\w.-]{0,120}$/

/** The backup job begins each name with the time. Other names are those of backups that a user has renamed. */
export function beginsWithTime(word: string): boolean {
  return /^\d{4}-\d\d-\d\dT/.test(word)
}

/** Returns the name of the backup that an argument may mean, or undefined for a path or a file's name. */
export function backupName(word: string): string | undefined {
  const isName = beginsWithTime(word) ? !word.includes('/') : plainName.test(word) && !/\.[a-z]\w*$/i.test(word)
  return isName ? word.replace(/\.db$/, '') : undefined
}

type Named = Pick<BackupJson, 'name' | 'time'>

/**
 * Puts the time before a name that lacks it. A user may give several backups the same name, and a host could otherwise
 * choose the name of a snapshot on the controller.
 */
export function uniqueName({ name, time }: Named): string {
  return beginsWithTime(name) ? name : `${time.replaceAll(':', '-')}-${name}`
}

/** The path at which the controller keeps a backup that it has fetched by itself. */
export function fetchedPath({ state }: Pick<Session, 'state'>, backup: Named): string {
  return join(state.snapshotFolder(), `${uniqueName(backup)}.db`)
}
