import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, describe, expect, test } from 'vitest'

import { debianMissing } from '../../lab/debian.ts'
import { hostOutput, labReset } from '../../lab/lab.ts'
import { members, readSettingsFor } from '../clients/programs.ts'
import { newCluster } from '../support/new-cluster.ts'
import { currentPatroni } from '../support/patroni.ts'
import {
  expectNoLoss,
  expectReplicates,
  expectWrites,
  installPair,
  instances,
  pairDelivery,
  pairHosts,
  patronictl,
  primaries,
  sql,
  startPair,
  switchOver,
} from '../support/postgres-pair.ts'
import { expectEnd, restoreWithOutage } from '../support/restores.ts'
import { expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { cases } from '../support/tier.ts'

const restore = ['snapshot restore', '--replace', '--yes', '--no-snapshot']

const versions = cases(['of Debian'], [currentPatroni])

describe.runIf(debianMissing() === undefined).each(versions)('Patroni %s', { timeout: 600_000 }, (version) => {
  let site: Site
  let file: string

  test('starts with a primary and a replica', async () => {
    await installPair(version === currentPatroni ? version : undefined)
    const clients = { patroni: { cn: 'patroni', deliver: pairDelivery } }
    site = await newCluster(members, { tls: { clients } })
    await startPair(await readSettingsFor(site, 'patroni'))
    file = join(site.folder, 'patroni.db')
    await expectDone(site.run(['snapshot save', file]))
  })

  afterAll(async () => {
    site.remove()
    await labReset(pairHosts)
  }, 120_000)

  // At the second restore, the primary has another lease than in the file.
  test.for([0, 30])('the primary keeps its lock and its rows through a restore that takes %i s more', async (holdS) => {
    const before = await registered()
    const words = [...restore, file]
    console.log(`outage: ${(await restoreWithOutage(site, words, holdS)).outageS} s`)
    // Only the leases of the two instances outlast the TTL.
    await sleep(33_000)
    expect(await hostOutput('node1', 'etcdctl lease list')).toContain('found 2 leases')
    expect((await registered()).filter((lease) => !before.includes(lease))).toHaveLength(3)
    await expectNoLoss()
    expect(await primaries()).toEqual(['db1'])
    await expectReplicates('db1')
  })

  test('a restore from before a switchover is refused while Patroni runs, and loses no row with the printed steps', async () => {
    await switchOver('db2')
    await replication('reject')
    await expectWrites('db2')

    await expectEnd(
      site.run([...restore, file]),
      3,
      /left out.*\/service\/db\/leader[^]*patronictl pause --wait[^]*patroni-running/,
    )
    await expectNoLoss()

    await patronictl('db2', 'pause --wait')
    for (const host of pairHosts) await hostOutput(host, 'systemctl stop patroni')
    await expectEnd(
      site.run([...restore, file], { timeoutMs: 300_000 }),
      0,
      /start the Patroni of the last primary first/,
    )
    const leader = (): Promise<string> => hostOutput('node1', 'etcdctl get /service/db/leader --print-value-only')
    expect(await leader()).toBe('')
    await hostOutput(instances.db2, 'systemctl start patroni')
    await expect.poll(leader, { timeout: 120_000, interval: 1000 }).toBe('db2\n')
    await hostOutput(instances.db1, 'systemctl start patroni')
    expect(await patronictl('db2', 'show-config')).not.toContain('pause')
    await replication('trust')
    await expectReplicates('db2')
    await expectNoLoss()
  })
})

/** The lease of the leader key, and of the key of each instance. */
async function registered(): Promise<string[]> {
  return (await hostOutput('node1', 'etcdctl get /service/db/ --prefix -w json')).match(/"lease":\d+/g) ?? []
}

/** With `reject`, db1 gets no further rows. */
async function replication(method: 'reject' | 'trust'): Promise<void> {
  await hostOutput(
    instances.db2,
    `sed -i '/^host.*replication/s/[a-z]*$/${method}/' /var/lib/postgresql/db/pg_hba.conf`,
  )
  await sql('db2', 'select pg_reload_conf()')
  const senders = 'select count(pg_terminate_backend(pid)) from pg_stat_replication'
  if (method === 'reject') await expect.poll(() => sql('db2', senders), { timeout: 60_000, interval: 1000 }).toBe('0')
}
