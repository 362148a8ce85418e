import { expect, onTestFinished, test } from 'vitest'

import { writeFiles } from '../../found/on-hosts.ts'
import { buildReleasedProgram, hasReleasedCommits, releases } from '../../instruments/released-program.ts'
import { hostOutput, labHost, stateFiles } from '../../lab/lab.ts'
import { expectDone } from '../support/run-events.ts'
import { siteOf } from './found-site.ts'
import { prepareHosts, runUnit, singleMemberFlags, untilSucceeds, useLabRelease } from './hand-made.ts'

const host = 'node1'

test.runIf(await hasReleasedCommits())(
  'adopt --revert returns a member that 0.1.0 has converted, and starts the unit that it had stopped',
  { timeout: 300_000 },
  async () => {
    const [released] = await Promise.all([buildReleasedProgram(releases['0.1.0-backups']), prepareHosts([host])])
    const site = siteOf({ endpoints: [] }, [host])
    onTestFinished(() => site.remove())
    await writeFiles(host, { '/etc/systemd/system/etcd.service.d/account.conf': '[Service]\nUser=etcd' })
    await runUnit(host, 'etcd', { service: `Type=notify\nExecStart=/usr/local/bin/etcd ${singleMemberFlags(host)}` })
    await runUnit(host, 'app', { unit: 'Requires=etcd.service', service: 'ExecStart=/bin/sleep infinity' })
    const describeHost = () =>
      hostOutput(host, 'systemctl cat etcd; systemctl is-enabled etcd; stat -c "%U %a" /var/lib/etcd')
    const before = await describeHost()

    site.useProgram(released)
    await expectDone(site.run('adopt', labHost(host).address, '--key', stateFiles.key))
    await useLabRelease(site)
    await expectDone(site.run('adopt --convert --yes --allow-downtime --no-snapshot'))
    await hostOutput(host, '! systemctl is-active app')

    site.useProgram()
    await expectDone(site.run('adopt --revert solo --yes --allow-downtime'))
    expect(await describeHost()).toBe(before)
    await untilSucceeds(host, 'systemctl is-active app')
  },
)
