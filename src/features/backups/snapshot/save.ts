import { exitCode, usageError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { withRecordedSession } from '#features/history/api.ts'
import type { CommonOptions } from '#session/options.ts'
import { toExitCode } from '#session/print-error.ts'
import { takeSnapshot, type SavedSnapshot } from '#snapshots/take.ts'
import { cleanLine } from '#ui/text.ts'
import { bytesText } from '#ui/units.ts'
import { toStdout } from './to-stdout.ts'

/** The output of `snapshot save --json`. */
export interface SavedSnapshotJson extends Omit<SavedSnapshot, 'revision'> {
  v: 1
  type: 'snapshot'
  /** Null if the host has no tool that can read it. */
  revision: number | null
  /** The cluster had no quorum, so the member may lack the last writes. */
  mayLackWrites?: true
}

/** Runs `snapshot save`. The file `-` means stdout. */
export function snapshotSave(file: string, options: CommonOptions): Promise<ExitCode> {
  return toExitCode(options, async () => {
    if (file === '-' && options.json === true) throw usageError('stdout cannot have both the snapshot and --json')
    if (file === '-' && process.stdout.isTTY)
      throw usageError(
        'a terminal cannot show a snapshot',
        `send it to a program or a file: ${suggest`snapshot save -`} | age …`,
      )
    return save(file, options)
  })
}

function save(file: string, options: CommonOptions): Promise<ExitCode> {
  return withRecordedSession({ command: 'snapshot save', stdout: 'answer' }, options, async (session) => {
    // Both branches exit with 4 (needs attention) if the member had no quorum (`mayLackWrites`), or if etcd's tool
    // could not read the snapshot (`notRead`). A backup script then keeps its older snapshots.
    if (file === '-') {
      const { mayLackWrites, notRead } = await toStdout((temporary) => takeSnapshot(session, temporary))
      return mayLackWrites === true || notRead !== undefined ? exitCode.differs : exitCode.done
    }
    // `resumes` continues an interrupted download into the same directory.
    const saved = await takeSnapshot(session, file, { resumes: true })
    const json: SavedSnapshotJson = { v: 1, type: 'snapshot', ...saved, revision: saved.revision ?? null }
    session.answer(`${options.json === true ? JSON.stringify(json) : text(saved)}\n`)
    return saved.mayLackWrites === true || saved.notRead !== undefined ? exitCode.differs : exitCode.done
  })
}

function text({ file, member, revision, sizeBytes, sha256 }: SavedSnapshot): string {
  const facts = [
    `revision ${revision ?? 'unknown, because no etcdutl on the host could read it'}`,
    `${bytesText(sizeBytes)} (${sizeBytes} bytes)`,
    `through ${member}`,
  ]
  return `${cleanLine(file)}: ${facts.join(', ')}\nSHA-256 ${sha256}`
}
