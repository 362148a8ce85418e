import { beforeAll, expect, test } from 'vitest'

import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, onHost } from '../../lab/lab.ts'
import { expectRepaired, readTemporaryOn } from '../support/expect-repaired.ts'
import { footprints } from '../support/footprint.ts'
import { expectReported, eventsOf, problemsOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

/** The tests follow one host from its first `up` to a member with data. */
let site: Site

beforeAll(async () => {
  await labReset(['node1'])
  site = await newSite({ nodes: ['node1'] })
  return () => site.remove()
})

test('up reports a data disk that is too small before it changes anything', async () => {
  await hostOutput('node1', 'mkdir -m 700 /var/lib/etcd && mount -t tmpfs -o size=100m tmpfs /var/lib/etcd')
  const before = await footprints(['node1'])
  const run = await failed('a disk too small for the data')
  expect(eventsOf(run, 'change-begin')).toEqual([])
  expect(await footprints(['node1'])).toEqual(before)
  await hostOutput('node1', 'mount -o remount,size=600m /var/lib/etcd')
})

test.each<[string, string]>([
  ['a full disk for the binaries', 'mount -t tmpfs -o size=20m tmpfs /opt'],
  ['a read-only file system for the binaries', 'mount --bind /opt /opt && mount -o remount,bind,ro /opt'],
])('%s: up leaves no file and starts no member', async (fault, mount) => {
  await hostOutput('node1', mount)
  const run = await failed(fault)
  expect(problemsOf(run)).toMatchObject([{ host: 'node1' }])
  expect(await hostOutput('node1', 'find /opt -type f')).toBe('')
  expect(await readTemporaryOn('node1')).toBe('')
  expect((await onHost('node1', 'pidof etcd')).stdout).toBe('')
  await hostOutput('node1', 'umount /opt')
})

test('up succeeds after these repairs, also with a /tmp that is mounted noexec', async () => {
  await hostOutput('node1', 'mount -o remount,noexec /tmp')
  await expectRepaired(site)
  await hostOutput('node1', 'etcdctl put kept through-it-all')
})

test('no member starts on the empty directory below a disk that is not mounted', async () => {
  await hostOutput('node1', 'echo "tmpfs /var/lib/etcd tmpfs size=600m 0 0" >>/etc/fstab; systemctl stop etcd')
  // The disk keeps the data, but is no longer mounted at the data directory.
  await hostOutput('node1', 'mkdir /srv/disk && mount --move /var/lib/etcd /srv/disk')
  const run = await failed('a data disk that was unmounted', 3)
  expect(problemsOf(run)[0]?.next?.[0]).toMatch(/\/var\/lib\/etcd is in \/etc\/fstab but not mounted/)
  expect(await hostOutput('node1', 'ls -A /var/lib/etcd')).toBe('')
  await hostOutput('node1', 'mount --move /srv/disk /var/lib/etcd')
  await expectRepaired(site)
  expect(await hostOutput('node1', 'etcdctl get kept')).toBe('kept\nthrough-it-all\n')
})

test('up reports why the member of a full disk exited, and the member keeps all data once there is space', async () => {
  const { ssh } = site.inventory
  // Otherwise this would fill the disk that all hosts share.
  expect(await hostOutput('node1', 'stat -f -c %T /var/lib/etcd')).toBe('tmpfs\n')
  const fill = 'cat /dev/zero >>/var/lib/etcd/filler'
  const put = "head -c 1000000 /dev/zero | tr '\\0' v | etcdctl put k$i"
  // systemd starts etcd again after 5 s, and sometimes it then finds enough space in its own files.
  const staysDown = `{ ${fill}; sleep 6; ! etcdctl endpoint health; }`
  // etcd reserves space in advance and may free some, so this writes more than a file of its log holds, and fills the disk each time.
  const filled = await onHost(
    'node1',
    `for i in $(seq 140); do ${fill}; ! { ${put}; } && ${staysDown} && exit 0; done; exit 1`,
  )
  expect(filled.stderr).toContain('No space left on device')
  expect(filled.code, await hostOutput('node1', 'df /var/lib/etcd; ls -lsR /var/lib/etcd')).toBe(0)
  site.edit({ ssh: { ...ssh, timeouts: { start: '10s' } } })
  await failed('a full data disk')
  site.edit({ ssh: { ...ssh } })
  await hostOutput('node1', 'rm /var/lib/etcd/filler')
  await expectRepaired(site)
  expect(await hostOutput('node1', 'etcdctl get kept')).toBe('kept\nthrough-it-all\n')
})

async function failed(fault: string, code = 1): Promise<Run> {
  const run = await site.run('up')
  expect(run.code, run.stdout).toBe(code)
  expectReported(fault, run)
  return run
}
