import { existsSync } from 'node:fs'
import { basename, join } from 'node:path'

import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { findFile, type HostFile } from '#observe/data/host-file.ts'
import type { Session } from '#session/session.ts'
import { downloadFile } from '#transfer/download.ts'

/** A file of a host that the controller fetches once the new cluster is complete. */
export interface Copy {
  of: HostFile
  /** The path on the controller. */
  to: string
  /** A snapshot on the controller, which the members gave before they stopped. It may make the copy unnecessary. */
  snapshot?: string
  /** The databases of the other members, one of which may be newer than `of` when all have stopped. */
  others?: HostFile[]
}

/** With shared state, the record may come from another controller, whose paths and files do not exist here. */
export function onThisController({ state }: Pick<Session, 'state'>, { snapshot, ...copy }: Copy): Copy {
  const here = (path: string): string => join(state.snapshotFolder(), basename(path))
  return {
    ...copy,
    to: here(copy.to),
    ...(snapshot !== undefined && existsSync(here(snapshot)) && { snapshot: here(snapshot) }),
  }
}

/**
 * Downloads the copy. After a failure, warns and returns false, as the cluster is complete without it. Takes no lock
 * and keeps no operation record, which would block other commands for hours on a slow network.
 */
export async function keepCopy(session: Session, { of, to }: Copy): Promise<boolean> {
  const { connections, emit, signal } = session
  const { host, inode } = of
  const fail = (cause: string): false => {
    const next = [`to save the present data instead: ${suggest`snapshot save FILE`}`]
    emit({ type: 'warning', code: 'copy-not-fetched', host, message: `${to} was not saved: ${cause}`, next })
    return false
  }
  // Only a member's database has an `inode`, and an earlier run may have copied an older state of it. A backup never
  // changes.
  if (inode === undefined && existsSync(to)) return true
  if (connections.get(host)?.kind !== 'connected') return fail('its host is gone')
  try {
    const currentFile = await findFile(session, of)
    if (currentFile === undefined) return fail(`${of.path} no longer exists`)
    const { path, sizeBytes } = currentFile
    emit({
      type: 'note',
      message: `the restore is finished, and other commands may run; downloading a copy of ${path} from ${host}; Ctrl-C is safe`,
    })
    const remote = { path, sizeBytes, what: `fetch a copy from ${host}`, ...(inode && { addsChecksum: true as const }) }
    await downloadFile(session, hostOf(connections, host), { ...remote, replaces: true }, to)
    return true
  } catch (error) {
    // The advice after an interruption is to repeat the command, which would restore again.
    if (signal.aborted) return fail('the download was interrupted')
    if (!(error instanceof DeployError)) throw error
    return fail(error.answered === undefined ? error.message : `${error.message} (${error.answered})`)
  }
}
