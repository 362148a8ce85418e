import { afterAll, describe, expect, test } from 'vitest'

import { hostOutput, labReset } from '../../lab/lab.ts'
import { installPackages } from '../clients/programs.ts'
import { expectHealthy } from '../support/cluster.ts'
import { eventText, expectDone, expectProblem, problemText } from '../support/run-events.ts'
import { siteWith, typed } from './changed-hosts.ts'
import { enforcingSelinux } from './selinux.ts'

const contexts = `/.* system_u:object_r:default_t:s0
/etc(/.*)? system_u:object_r:etc_t:s0
/etc/systemd/system(/.*)? system_u:object_r:systemd_unit_file_t:s0
/opt/etcd/bin(/.*)? system_u:object_r:bin_t:s0
/usr/local/bin(/.*)? system_u:object_r:bin_t:s0
/var/lib(/.*)? system_u:object_r:var_lib_t:s0
`

/**
 * All containers share one kernel, so none can load a policy. setfiles is the program behind restorecon, and labels files without a loaded
 * policy.
 */
const selinux = `set -e
cat >/etc/file_contexts
rm -f /sbin/matchpathcon /sbin/restorecon
printf '#!/bin/sh\\nexec setfiles -m /etc/file_contexts "$2"\\n' >/sbin/restorecon; chmod 755 /sbin/restorecon
${enforcingSelinux}`

/** fapolicyd watches only the container's own mounts of tmpfs, so that it cannot deny anything on the machine. /opt becomes one. */
const fapolicyd = `set -e
mount -t tmpfs -o mode=755 opt /opt
cd /etc/fapolicyd
sed -i '/^watch_fs/d; /^trust/d; /^allow_filesystem_mark/d; /^permissive/d; /^[ug]id/d' fapolicyd.conf
printf '%s\\n' 'watch_fs = tmpfs' 'trust = file' 'allow_filesystem_mark = 0' 'permissive = 0' >>fapolicyd.conf
rm -rf rules.d; mkdir rules.d
echo 'allow perm=any uid=0 : all' >rules.d/20-root.rules
echo 'deny perm=execute all : all' >rules.d/90-deny-execute.rules
echo 'allow perm=open all : all' >rules.d/95-allow-open.rules
cp /bin/true /opt/true
systemctl start fapolicyd`

/** fapolicyd needs a moment after its start. */
async function untilDenying(): Promise<void> {
  await expect
    .poll(() => typed('/opt/true 2>&1 || :'), { timeout: 30_000, interval: 500 })
    .toContain('Operation not permitted')
}

afterAll(() => labReset(['node1', 'node2']))

describe('security policies of RHEL', { timeout: 400_000 }, () => {
  test('without matchpathcon, new and replaced files get their SELinux labels', async () => {
    const site = await siteWith(':')
    await installPackages('node1', ['policycoreutils'])
    await hostOutput('node1', selinux, contexts)
    const types = {
      '/opt/etcd/bin': 'bin_t',
      '/opt/etcd/bin/etcd': 'bin_t',
      '/usr/local/bin/etcdctl': 'bin_t',
      '/etc/systemd/system/etcd.service': 'systemd_unit_file_t',
      '/etc/etcd/tls/server.crt': 'etc_t',
      '/etc/etcd/tls/server.key': 'etc_t',
      '/var/lib/etcd': 'var_lib_t',
    }
    for (const command of [['up'], ['rotate-certs', '--yes']]) {
      await expectDone(site.run(command))
      const labels = await hostOutput('node1', `stat -c %C ${Object.keys(types).join(' ')}`)
      expect(labels.match(/\w+_t\b/g)).toEqual(Object.values(types))
    }
  })

  test('fapolicyd is recognised before any member starts, and the printed rule helps', async () => {
    const site = await siteWith(':', { nodes: ['node1', 'node2'] })
    await installPackages('node1', ['fapolicyd'])
    await hostOutput('node1', fapolicyd)
    await untilDenying()
    await site.run('up')
    const again = await site.run('up')
    expect(again.code, eventText(again)).toBe(1)
    expectProblem(again, { code: 'fapolicyd-denies', answered: expect.stringContaining('Operation not permitted') })
    for (const host of ['node1', 'node2'] as const) expect(await hostOutput(host, 'ls /var/lib/etcd')).toBe('')
    await hostOutput('node1', /as root on node1: (.*)/.exec(problemText(again))?.[1] ?? 'false')
    await untilDenying()
    await expectDone(site.run('up'))
    await expectHealthy('node1')
  })

  test('the printed command opens both ports in firewalld, permanently', async () => {
    const site = await siteWith(':', { nodes: ['node1', 'node2'] })
    await installPackages('node2', ['firewalld'])
    await hostOutput(
      'node2',
      'firewall-offline-cmd --zone=work --add-interface=eth0 && systemctl reload dbus && systemctl start firewalld && firewall-cmd --reload',
    )
    const refused = await site.run('up')
    expect(refused.code, eventText(refused)).toBe(1)
    await hostOutput('node2', /firewall-cmd --permanent.*/.exec(problemText(refused))?.[0] ?? 'false')
    await expectDone(site.run('up'))
    await hostOutput('node2', 'firewall-cmd --reload')
    await expectHealthy('node1')
  })
})
