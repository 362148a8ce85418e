import { existsSync } from 'node:fs'

import { refusedError, type DeployError } from '#base/errors.ts'
import { readSnapshot } from '#features/past/api.ts'
import { findFile, type HostFile, type DatabaseLocation } from '#observe/data/host-file.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import type { Session } from '#session/session.ts'
import { startOverAdvice, type Restoration } from '../restore/recorded.ts'
import { uploadTo } from './upload.ts'

/**
 * Finds the file to restore on its host, where it may have been renamed. If it was an upload and is lost, uploads it
 * again.
 */
export async function findSource(session: Session, onHost: HostFile, { source }: Restoration): Promise<HostFile> {
  const currentFile = await findFile(session, onHost)
  if (currentFile !== undefined) return currentFile
  const { file, sha256 } = source ?? {}
  if (file === undefined || sha256 === undefined || !existsSync(file))
    throw sourceIsMissing(onHost, session.cluster.nodes.length > 1)
  return uploadTo(session, onHost.host, { file, sha256, sizeBytes: onHost.sizeBytes })
}

/** Where to read the source. Prefers the file on the controller, which is faster. */
export async function findSourceLocation(session: Session, recorded: Restoration): Promise<DatabaseLocation> {
  const { onHost, source: { file = '', sha256 } = {} } = recorded
  if (onHost === undefined) return { file }
  const local = existsSync(file) && (await unlessFailing(session, readSnapshot(session, file, { skipHashCheck: true })))
  return local && local.sha256 === sha256 ? { file } : findSource(session, onHost, recorded)
}

function sourceIsMissing({ host, path }: HostFile, hasOtherHosts: boolean): DeployError {
  return refusedError({
    host,
    message: `the chosen data is no longer on this host: ${path} is missing`,
    next: [
      'if the file can be brought back, do that and run the same command again',
      ...(hasOtherHosts
        ? [
            `or switch off the host of ${host} so that it cannot start again, and add ${host} to --gone: the data is then chosen again`,
          ]
        : []),
      startOverAdvice('FILE'),
    ],
  })
}
