import { expect, test } from 'vitest'

import { managedHeader } from '#deployed/service/unit.ts'
import { onceInstalled, textFile } from '#desired/file.ts'
import type { ReachedHost } from '#observe/state.ts'
import { wrapperPaths } from '#observe/wrappers.ts'
import { cluster, host } from './samples.ts'

const rhel = { sudoPath: ['/sbin', '/bin', '/usr/sbin', '/usr/bin'] }
const flatcar = { mounts: ['/', '/usr'], restricted: new Map([['/usr', 'ro' as const]]) }

function having(path: string, text: string): Partial<ReachedHost> {
  return {
    files: new Map([[path, onceInstalled(textFile(path, text, { mode: 0o755, owner: 'root', group: 'root' }))]]),
  }
}

test.each<[string, Partial<ReachedHost>, Record<string, unknown>, string[]]>([
  ['Debian', { sudoPath: ['/usr/local/bin'] }, {}, ['/usr/local/bin']],
  ['a host without sudo', {}, {}, ['/usr/local/bin']],
  ['RHEL', rhel, {}, ['/usr/local/bin', '/usr/sbin']],
  ['RHEL with a foreign file', { ...rhel, ...having('/usr/sbin/etcdctl', 'ELF') }, {}, ['/usr/local/bin']],
  ['RHEL with paths.wrapper', rhel, { paths: { wrapper: '/srv/bin/' } }, ['/srv/bin']],
  [
    'a host that needed a second one before',
    having('/usr/sbin/etcdctl', managedHeader(cluster())),
    {},
    ['/usr/local/bin', '/usr/sbin'],
  ],
  [
    'RHEL with the real programs in /sbin',
    { ...rhel, links: new Map([['/sbin', '/usr/sbin']]) },
    { paths: { bin: '/sbin' } },
    ['/usr/local/bin'],
  ],
  [
    'a host whose /opt/bin is a link',
    { ...having('/opt/bin/etcdctl', managedHeader(cluster())), links: new Map([['/opt/bin', '/usr/local/bin']]) },
    {},
    ['/usr/local/bin'],
  ],
  ['Flatcar', { ...flatcar, ...rhel }, {}, ['/opt/bin']],
  ['Flatcar with the real programs in /opt/bin', flatcar, { paths: { bin: '/opt/bin' } }, []],
  ['Fedora CoreOS', { ...flatcar, links: new Map([['/usr/local', '/var/usrlocal']]) }, {}, ['/usr/local/bin']],
])('the places of the wrapper on %s', (_, parts, inventory, folders) => {
  const of = cluster(inventory)
  expect(wrapperPaths(of, host(of, 'node1', parts), 'etcdctl')).toEqual(folders.map((folder) => `${folder}/etcdctl`))
})
