import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { copyPackages } from '../../found/debian-packages.ts'
import { hostOutput } from '../../lab/lab.ts'
import { mustRun } from '../../lab/process.ts'
import { expectHealthy } from '../support/cluster.ts'
import { isReleaseRun } from '../support/tier.ts'
import { expectDone, problemText } from '../support/run-events.ts'
import { expectUnchanged, siteWith, typed } from './changed-hosts.ts'

describe.runIf(isReleaseRun)("binaries: 'source'", { timeout: 900_000 }, () => {
  test('etcd is built once, and never by plan', async () => {
    const site = await siteWith(':', { binaries: 'source' })
    const goCache = (await mustRun('go', ['env', 'GOCACHE'])).trim()
    Object.assign(site.env, { XDG_CACHE_HOME: join(site.folder, 'cache'), GOCACHE: goCache })
    // With this setting, every build is refused.
    const withoutGo = { env: { GOSUMDB: 'off' } }
    await expectDone(site.run('plan', withoutGo))
    expect(problemText(await site.run('up', withoutGo))).toContain("Go's checksum database is turned off")
    await expectDone(site.run('up', { timeoutMs: 800_000 }))
    await expectHealthy('node1')
    expect(await typed('etcdutl version')).toContain(site.inventory.version)
    Object.assign(site.env, withoutGo.env)
    await expectUnchanged(site)
  })
})

describe("the programs of Debian's package", { timeout: 400_000 }, () => {
  test("the member and its data survive the package's scripts", async () => {
    const site = await siteWith(':', {
      version: '3.4.23',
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
