import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { timeForSize } from '#base/time-for-size.ts'
import type { DatabasePatch } from '#etcd/snapshot/bbolt-patch.ts'
import type { NodeName } from '#inventory/model.ts'
import type { Session } from '#session/session.ts'
import { applyWave } from '#session/stages/apply.ts'
import { withLocks } from '#session/with-locks.ts'
import { hostChange } from '#steps/host-change.ts'
import type { HostFile } from '../on-hosts/host-file.ts'
import { patchInput } from './patch-input.ts'
import { databasesOn } from './read.ts'

export async function restoredDatabase(session: Session, host: NodeName): Promise<HostFile> {
  const [database] = await databasesOn(session, [host])
  if (database !== undefined) return database
  throw new DeployError({ host, message: 'the restored database is missing', next: 'run the same command again' })
}

/** Patches the database of a member that has never run. */
export async function patchOnHost(
  session: Session,
  { host, path, sizeBytes }: HostFile,
  patch: DatabasePatch,
  about: { what: string; why: string },
): Promise<void> {
  const { file, sizes } = patchInput(`${path}.users`, patch)
  const change = hostChange(host, {
    ...about,
    script: { text: patchMember, args: [path, file.path, ...sizes], files: [file] },
    timeoutMs: 60_000 + timeForSize(sizeBytes),
    after: () => ({}),
  })
  const [failure] = await withLocks(session, (locked) => applyWave(locked, [change], 1))
  if (failure !== undefined) throw failure
}

const patchMember = shellFile(import.meta.url, './patch-member.sh')
