import { expect, onTestFinished, test } from 'vitest'

import { writeFiles } from '../../found/on-hosts.ts'
import { buildReleasedProgram, hasReleasedCommits } from '../../instruments/released-program.ts'
import { hostOutput } from '../../lab/lab.ts'
import { expectDone } from '../support/run-events.ts'
import { siteOf } from './found-site.ts'
import { prepareHosts, runUnit, singleMemberFlags, untilSucceeds } from './hand-made.ts'

const host = 'node1'

test.runIf(await hasReleasedCommits())(
  'adopt --revert returns a member that the previous release converted, and starts the unit that it had stopped',
  { timeout: 300_000 },
  async () => {
    const [released] = await Promise.all([buildReleasedProgram('5dedf8e5'), prepareHosts([host])])
    const site = siteOf({ endpoints: [] }, [host])
    onTestFinished(() => {
      released.remove()
      site.remove()
    })
    await writeFiles(host, { '/etc/systemd/system/etcd.service.d/account.conf': '[Service]\nUser=etcd' })
    await runUnit(host, 'etcd', { service: `Type=notify\nExecStart=/usr/local/bin/etcd ${singleMemberFlags(host)}` })
    await runUnit(host, 'app', { unit: 'Requires=etcd.service', service: 'ExecStart=/bin/sleep infinity' })
    const describeHost = () =>
      hostOutput(host, 'systemctl cat etcd; systemctl is-enabled etcd; stat -c "%U %a" /var/lib/etcd')
    const before = await describeHost()

    site.useProgram(released.program)
    await site.look()
    await expectDone(site.run('adopt --convert --yes --allow-downtime --no-snapshot'))
    await hostOutput(host, '! systemctl is-active app')

    site.useProgram()
    await expectDone(site.run('adopt --revert solo --yes --allow-downtime'))
    expect(await describeHost()).toBe(before)
    await untilSucceeds(host, 'systemctl is-active app')
  },
)
