import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { timeForSize } from '#base/time-for-size.ts'
import type { AuthStore } from '#etcd/snapshot/auth-store.ts'
import { combinePatches, type DatabasePatch } from '#etcd/snapshot/bbolt-patch.ts'
import { removalPatch, type Removal } from '#etcd/snapshot/locks.ts'
import { readPages, findFile, type HostFile } from '#observe/data/host-file.ts'
import type { Session } from '#session/session.ts'
import { applyWave } from '#session/stages/apply.ts'
import { withLocks } from '#session/with-locks.ts'
import { hostChange } from '#steps/host-change.ts'
import { usersPatch } from '../users/settle.ts'
import { patchInput } from './patch-input.ts'

// The data is patched before a member has run with it, so no client ever sees an old lock, lease or password.

/** The changes to restored data: the locks (keys with a short lease) to remove, and the users and roles to write. */
export interface Corrections {
  locks: Removal | undefined
  users: AuthStore | undefined
}

/** Returns the corrections as a patch of a local snapshot, which the controller then sends to every member. */
export async function patchForUpload(
  session: Session,
  file: string,
  { locks, users }: Corrections,
): Promise<DatabasePatch | undefined> {
  const userPatch = users && (await usersPatch(session, { file }, users))
  if (locks === undefined) return userPatch
  return readPages(session, { file }, (read, sizeBytes) =>
    combinePatches(userPatch, { read, sizeBytes }, (...patched) => removalPatch(...patched, locks)),
  )
}

/** Applies the corrections to the restored database of the first member, from which the other members copy it. */
export async function correctOnHost(
  session: Session,
  location: Pick<HostFile, 'host' | 'path'>,
  { locks, users }: Corrections,
): Promise<void> {
  if (locks !== undefined) {
    const about = { what: 'delete the locks in the restored data', why: 'their holders must notice the restore' }
    await patchOnHost(session, location, about, (file) =>
      readPages(session, file, (...pages) => removalPatch(...pages, locks)),
    )
  }
  if (users !== undefined) {
    const about = { what: 'replace the users and roles in the restored data', why: 'they are outdated' }
    await patchOnHost(session, location, about, (file) => usersPatch(session, file, users))
  }
}

async function patchOnHost(
  session: Session,
  { host, path }: Pick<HostFile, 'host' | 'path'>,
  about: { what: string; why: string },
  patchFor: (database: HostFile) => Promise<DatabasePatch | undefined>,
): Promise<void> {
  const database = await findFile(session, { host, path })
  if (database === undefined)
    throw new DeployError({ host, message: 'the restored database is missing', next: 'run the same command again' })
  const patch = await patchFor(database)
  if (patch === undefined) return
  const { file, sizes } = patchInput(`${path}.users`, patch)
  const change = hostChange(host, {
    ...about,
    script: { text: patchMember, args: [path, file.path, ...sizes], files: [file] },
    timeoutMs: 60_000 + timeForSize(database.sizeBytes),
    after: () => ({}),
  })
  const [failure] = await withLocks(session, (locked) => applyWave(locked, [change], 1))
  if (failure !== undefined) throw failure
}

const patchMember = shellFile(import.meta.url, './patch-member.sh')
