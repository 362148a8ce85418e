import { setTimeout as sleep } from 'node:timers/promises'

import { fetchTarball } from '../../../test/integration/support/site.ts'
import { otherAddress } from '../../../test/lab/addresses.ts'
import { killHost, labHost } from '../../../test/lab/lab.ts'
import { newestRelease } from '../../../test/lab/releases/versions.ts'
import type { Stopwatch } from '../stopwatch.ts'
import { rebuilding } from './begin.ts'

const quickly = ['--yes', '--no-snapshot']

export async function changeMembers(watch: Stopwatch): Promise<void> {
  const join = { save: 1, start: 1 }
  await watch.changes('member replace', { args: ['node3', ...quickly], byTools: join })
  await watch.changes('member remove', { args: ['node3', ...quickly] })
  await watch.edit({ nodes: { ...(await watch.inventory()).nodes, node3: { address: labHost('node3').address } } })
  await watch.changes('member add', { args: ['node3', '--yes'], byTools: join })
  await watch.changes('change-ip', { args: ['node2', otherAddress('node2'), ...quickly], byTools: { start: 1 } })
  await watch.edit({ binaries: { file: await fetchTarball(newestRelease) } })
  // After a restore, each member first restarts for a snapshot of its log.
  await watch.changes('upgrade', {
    args: [newestRelease, ...quickly],
    byTools: { start: 2 * watch.trial.size.members },
  })
}

/** The majority of the hosts dies, and the others form a new cluster. */
export async function recover(watch: Stopwatch): Promise<void> {
  const members = (await watch.members()).toSorted()
  const survivors = Math.floor(members.length / 2)
  const lost = members.slice(survivors)
  await Promise.all(lost.map(killHost))
  // The survivors notice that they have no quorum.
  await sleep(5000)

  // A single survivor may not know whether its last write was committed, and then a person must choose the source.
  const source = survivors === 1 ? ['--from', 'node1'] : []
  await watch.changes('recover', { args: ['--gone', lost.join(), ...source, '--yes'], byTools: rebuilding(survivors) })
  // This compares each password again, by a login.
  await watch.changes('up', { about: 'after recover', args: ['--yes'], byTools: { addUsers: 1 } })
}
