import { describe, expect, test } from 'vitest'

import { copyPackages } from '../../found/debian-packages.ts'
import { hostOutput } from '../../lab/lab.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { expectDone } from '../support/run-events.ts'
import { expectUnchanged, siteWith, typed } from './changed-hosts.ts'

describe("the programs of Debian's package", { timeout: 400_000 }, () => {
  test("the member and its data survive the package's scripts", async () => {
    const site = await siteWith(':', {
      version: labRelease['3.4'],
      binaries: { installed: '/usr/bin' },
      service: { name: 'etcd-prod', user: 'etcd-prod', group: 'etcd-prod' },
      paths: { data: '/var/lib/etcd-prod' },
    })
    const install = `dpkg -i ${(await copyPackages('node1', ['etcd-client', 'etcd-server'])).join(' ')}`
    await hostOutput('node1', `${install} && systemctl disable --now etcd && apt-mark hold etcd-server etcd-client`)
    await expectDone(site.run('up'))
    await typed('sudo etcdctl-etcd-prod put a kept')
    await expectUnchanged(site)
    const pid = 'systemctl show -p MainPID etcd-prod'
    const before = await hostOutput('node1', pid)
    await expect(hostOutput('node1', 'apt-get purge -y etcd-server')).rejects.toThrow('Held packages')
    expect(await hostOutput('node1', `${install} >&2; systemctl show -p ActiveState etcd`)).toBe(
      'ActiveState=inactive\n',
    )
    await hostOutput('node1', 'dpkg --purge etcd-server')
    expect(await hostOutput('node1', pid)).toBe(before)
    await hostOutput('node1', `systemctl mask etcd && ${install}`)
    await expectDone(site.run(['restart', '--allow-downtime']))
    expect(await typed('sudo etcdctl-etcd-prod get a --print-value-only')).toBe('kept\n')
    await expectDone(site.run(['down', '--yes']))
    await hostOutput('node1', 'ls /usr/bin/etcd /usr/bin/etcdctl')
  })
})
