import { allKeysPrefix, deletedPrefix } from './data.ts'
import { saveAndTest, testSnapshot } from './life/backups.ts'
import { begin, restore, writeInventory } from './life/begin.ts'
import { renewCertificates, replaceKeys, useSigner } from './life/certificates.ts'
import { look, restartAndMaintain } from './life/every-day.ts'
import { undoDeletion } from './life/keys.ts'
import { changeMembers, recover } from './life/members.ts'
import { adopt, fetchState, restoreState } from './life/take-over.ts'
import { addUsers, deleteUsers } from './life/users.ts'
import type { Stopwatch } from './stopwatch.ts'

/**
 * Takes one cluster through every command. The backups and users come early, so that the other commands meet them.
 * `recover` leaves a minority of the members, and `adopt` finds one.
 */
export async function timeLife(watch: Stopwatch): Promise<void> {
  await begin(watch)
  await saveAndTest(watch)
  await addUsers(watch)
  await look(watch)
  await renewCertificates(watch)
  await restartAndMaintain(watch)
  await changeMembers(watch)
  await undoDeletion(watch, deletedPrefix)
  await recover(watch)
  await replaceKeys(watch)
  await deleteUsers(watch)
  const copies = await fetchState(watch)
  // It adds a port to the inventory, for which a later command would restart the members.
  await watch.changes('monitoring', { args: ['--out', 'monitoring', '--yes'], isTextOnly: true })
  await watch.changes('down', { args: ['--yes'] })
  await useSigner(watch)
  await restoreState(watch, copies)
  await adopt(watch)
}

/** Takes a cluster only through the commands that handle each key. */
export async function timeManyKeys(watch: Stopwatch): Promise<void> {
  await writeInventory(watch)
  await restore(watch)
  await testSnapshot(watch)
  await undoDeletion(watch, allKeysPrefix)
}
