import { saveAndTest } from './life/backups.ts'
import { begin } from './life/begin.ts'
import { renewKeys, replaceCa, useSigner } from './life/certificates.ts'
import { look, restartAndMaintain } from './life/every-day.ts'
import { undoDeletion } from './life/keys.ts'
import { changeMembers, recover } from './life/members.ts'
import { adopt, fetchState, restoreState } from './life/take-over.ts'
import { addUsers, deleteUsers } from './life/users.ts'
import type { Stopwatch } from './stopwatch.ts'

/** Takes one cluster through every command. The backups and users come early, so that the other commands meet them. */
export async function timeLife(watch: Stopwatch): Promise<void> {
  await begin(watch)
  await saveAndTest(watch)
  await addUsers(watch)
  await look(watch)
  await renewKeys(watch)
  await restartAndMaintain(watch)
  await changeMembers(watch)
  await undoDeletion(watch)
  await recover(watch)
  const copies = await fetchState(watch)
  await deleteUsers(watch)
  await replaceCa(watch)
  await watch.changes('down', { args: ['--yes'] })
  await useSigner(watch)
  await restoreState(watch, copies)
  await adopt(watch)
}
