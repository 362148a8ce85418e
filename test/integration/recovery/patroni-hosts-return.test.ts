import { setTimeout as sleep } from 'node:timers/promises'

import { expect, onTestFinished, test } from 'vitest'

import { debianMissing } from '../../lab/debian.ts'
import { hostOutput, killHost, labHost, labReset } from '../../lab/lab.ts'
import { members, readSettingsFor } from '../clients/programs.ts'
import { bootHost } from '../support/boot-host.ts'
import { untilLeaderless } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import { installPair, instances, pairDelivery, pairHosts, primaries, sql, startPair } from '../support/postgres-pair.ts'
import { expectDone } from '../support/run-events.ts'
import { lost, recover } from './lost-quorum.ts'
import { expectRefuses, removeCheck } from './refusals.ts'

const patience = { timeout: 120_000, interval: 1000 }

test.runIf(debianMissing() === undefined)(
  'PostgreSQL has one primary after a site with two members and the old primary has returned',
  { timeout: 800_000 },
  async () => {
    await installPair()
    const site = await newCluster(members, { tls: { clients: { patroni: { cn: 'patroni', deliver: pairDelivery } } } })
    onTestFinished(async () => {
      site.remove()
      await labReset(pairHosts)
    }, 120_000)
    await startPair(await readSettingsFor(site, 'patroni'))
    // The primary uses the members of its own site.
    const [near, far] = [labHost('node2').address, labHost('node1').address]
    const nearOnly = `sed -i 's/${far}:2379/${near}:2379/; s/^etcd3:/&\\n  use_proxies: true/' /etc/patroni/config.yml`
    await hostOutput(instances.db1, nearOnly)

    const deadSite = [...lost, instances.db1]
    await Promise.all(deadSite.map(killHost))
    await untilLeaderless('node1')
    await hostOutput(instances.db2, 'systemctl stop patroni')
    await expectDone(site.run(recover, { timeoutMs: 300_000 }))
    await hostOutput(instances.db2, 'systemctl start patroni')
    await expect.poll(() => sql('db2', 'select pg_is_in_recovery()'), patience).toBe('f')

    await Promise.all(deadSite.map(bootHost))
    await Promise.all(lost.map(expectRefuses))
    // Longer than the TTL of the leader key.
    for (const until = Date.now() + 35_000; Date.now() < until; await sleep(1000))
      expect(await primariesWithBothStarted()).toEqual(['db2'])

    // It is the check that prevents the second primary.
    await Promise.all(lost.map(removeCheck))
    for (const host of lost) await hostOutput(host, 'systemctl restart --no-block etcd')
    await expect.poll(primariesWithBothStarted, patience).toEqual(['db1', 'db2'])
  },
)

/** Patroni exits if no etcd answers at its start, and systemd soon gives up on it. */
async function primariesWithBothStarted(): Promise<string[]> {
  await hostOutput(instances.db1, 'systemctl reset-failed; systemctl start patroni')
  return primaries()
}
