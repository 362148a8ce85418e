import { describe, expect, test } from 'vitest'

import { hostOutput, onHost } from '../../lab/lab.ts'
import { expectDone, stoppedMembers } from '../support/run-events.ts'
import { expectUnchanged, siteWith, typed } from './changed-hosts.ts'

const sudoOfRhel = `sed -i '/secure_path/c Defaults    secure_path = /sbin:/bin:/usr/sbin:/usr/bin' /etc/sudoers`
const readOnlyUsr = 'mount --bind /usr /usr; mount -o remount,bind,ro /usr'

async function wrappers(): Promise<string[]> {
  const { stdout } = await onHost('node1', 'ls /opt/bin/etcd* /srv/tools/etcd* /usr/local/bin/etcd* /usr/sbin/etcd*')
  return stdout.match(/\S+/g) ?? []
}

describe('etcdctl and etcdutl on the hosts', () => {
  test.each(['deploy', 'root'] as const)("RHEL's sudo finds them after up as %s", async (user) => {
    const site = await siteWith(sudoOfRhel, { user })
    await expectDone(site.run('up'))
    expect(await typed('sudo etcdctl put a b && sudo /usr/local/bin/etcdctl put a c')).toBe('OK\nOK\n')
    expect(await typed('sudo etcdutl version')).toContain(site.inventory.version)
    await expectUnchanged(site)
    await expectDone(site.run(['down', '--yes']))
    expect(await wrappers()).toEqual([])
  })

  test('they are in /opt/bin if /usr is read-only, as on Flatcar', async () => {
    const site = await siteWith(`sed -i '/secure_path/s|"$|:/opt/bin"|' /etc/sudoers; ${readOnlyUsr}`)
    await expectDone(site.run('up'))
    expect(await wrappers()).toEqual(['/opt/bin/etcdctl', '/opt/bin/etcdutl'])
    expect(await typed('sudo etcdctl put a b')).toBe('OK\n')
    expect(await typed('/opt/bin/etcdutl version')).toContain(site.inventory.version)
    await expectUnchanged(site)
    await expectDone(site.run(['down', '--yes']))
    expect(await wrappers()).toEqual([])
  })

  test('they are in /usr/local/bin if that is a link out of a read-only /usr, as on Fedora CoreOS', async () => {
    const site = await siteWith(`mv /usr/local /var/usrlocal; ln -s ../var/usrlocal /usr/local; ${readOnlyUsr}`)
    await expectDone(site.run('up'))
    expect(await wrappers()).toEqual(['/usr/local/bin/etcdctl', '/usr/local/bin/etcdutl'])
  })

  test("paths.wrapper moves them without a restart, and another program's etcdutl stays", async () => {
    const site = await siteWith('echo foreign >/usr/local/bin/etcdutl')
    await expectDone(site.run('up'))
    site.edit({ paths: { wrapper: '/srv/tools' } })
    expect(stoppedMembers(await site.run('up'))).toEqual([])
    expect(await wrappers()).toEqual(['/srv/tools/etcdctl', '/srv/tools/etcdutl', '/usr/local/bin/etcdutl'])
    expect(await typed('sudo /srv/tools/etcdctl put a b')).toBe('OK\n')
    await expectDone(site.run(['down', '--yes']))
    expect(await wrappers()).toEqual(['/usr/local/bin/etcdutl'])
    expect(await hostOutput('node1', 'cat /usr/local/bin/etcdutl')).toBe('foreign\n')
  })

  test('a member of etcd-admin saves a snapshot without sudo, but cannot read the data', async () => {
    const site = await siteWith(':')
    await expectDone(site.run('up'))
    await expect(typed('etcdctl snapshot save etcd.db')).rejects.toThrow('group etcd-admin only')
    await hostOutput('node1', 'usermod -aG etcd-admin deploy')
    expect(await typed('etcdctl snapshot save etcd.db && etcdutl snapshot status etcd.db -w json')).toContain(
      '"revision"',
    )
    await expect(typed('ls /var/lib/etcd')).rejects.toThrow('Permission denied')
  })
})
