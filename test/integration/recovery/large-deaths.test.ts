import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { isLargeFile } from '#features/past/api.ts'
import { hostOutput, labHost } from '../../lab/lab.ts'
import { labRelease, newestRelease, usualRelease } from '../../lab/releases/versions.ts'
import { loadClients } from '../support/cluster.ts'
import { expectEqualVoters, expectWritten, makeLarge, writeEverywhere } from '../support/large-database.ts'
import { nodesInFile, ownEtcdctl } from '../support/lost-hosts.ts'
import { advised, expectEnd } from '../support/restores.ts'
import { eventText, expectDone } from '../support/run-events.ts'
import { cases } from '../support/tier.ts'
import { deployClusterOn, long, loseHosts, three } from './lost-quorum.ts'

test.for(cases([usualRelease], [labRelease['3.4'], '3.5.30', newestRelease]))(
  'etcd %s: no write is lost if the first or the second member dies during a restore, with authentication and NOSPACE',
  long,
  async (version) => {
    // Members differ by several MiB of free pages. The smallest must be large when the largest reaches the quota.
    const site = await deployClusterOn(three, { version, settings: { 'quota-backend-bytes': '56MiB' } })
    const file = join(site.folder, 'saved.db')
    await hostOutput(
      'node1',
      'etcdctl user add root:secret && etcdctl user grant-role root root && etcdctl auth enable',
    )
    await makeLarge(site, 80)
    expect(await hostOutput('node1', `${ownEtcdctl} alarm list`)).toContain('NOSPACE')
    await site.run(['snapshot save', file])
    expect(isLargeFile(file), 'the restore goes through one member').toBe(true)
    await expectDone(site.run(['down', '--yes']))
    site.edit({ settings: { 'quota-backend-bytes': '128MiB' } })
    const writer = writeEverywhere(await loadClients(site))
    onTestFinished(async () => void (await writer.stop()))
    const interrupt = async (command: string[], change: string): Promise<void> => {
      const run = await site.run(command, { killAfter: `"change-end".*${change}` })
      expect(run.signal, eventText(run)).toBe('SIGKILL')
    }

    // The first member has served alone, before the controller has heard of it. It comes back.
    const restore = ['snapshot restore', file]
    await interrupt(restore, 'start the member')
    await hostOutput('node1', `${ownEtcdctl} alarm disarm`)
    await writer.untilAcknowledged()
    const bringBack = await loseHosts(['node1'])
    await expectEnd(site.run([...restore, '--gone', 'node1']), 3, /restored-member-lost[^]*recover --gone node1/)
    await bringBack()

    // The second member dies as a learner, and the first goes on without it.
    await interrupt(restore, '"host":"node2","what":"start the member')
    await loseHosts(['node2'])
    await writer.untilAcknowledged()
    const resume = advised(await expectEnd(site.run(restore), 3, /restore without it/), /--gone node2/)

    // The next one dies as a voter, which ends the quorum until it comes back.
    await interrupt(resume, 'make node3 a voter')
    expect(nodesInFile(site)).toEqual(['node1', 'node3'])
    const bringBackThird = await loseHosts(['node3'])
    await expectEnd(site.run(resume), 3, /restored-member-lost[^]*recover --gone node3/)
    await bringBackThird()
    await hostOutput('node3', 'systemctl start etcd')
    await writer.untilAcknowledged()

    // The first member dies permanently, after a read has shown that the other one has applied all writes.
    const acknowledged = await writer.stop()
    await hostOutput('node1', `etcdctl --endpoints https://${labHost('node3').address}:2379 get any`)
    await loseHosts(['node1'])
    const refused = await expectEnd(site.run(resume), 3, /restored-member-lost/)
    await expectEnd(site.run([...advised(refused, /^recover/), '--yes']), 0, /source: node3/)
    await expectWritten('node3', acknowledged)
    await expectEqualVoters(['node3'])
    expect(await hostOutput('node3', `${ownEtcdctl} alarm list; ${ownEtcdctl} user list`)).toBe('root\n')
  },
)
