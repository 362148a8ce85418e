import { expect, test } from 'vitest'

import { hostNotes, hostObstacles } from '#features/adoption/obstacles/host-obstacles.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import { unmanagedMember, survey } from './samples.ts'

const unit = { kind: 'unit', name: 'etcd.service', isPackaged: false, isEnabled: false } as const
const secure = { 'listen-client-urls': 'https://10.0.0.1:2379' }

function etcdWith(parts: Partial<UnmanagedEtcd>): UnmanagedEtcd {
  return unmanagedMember(1, {}, parts).etcd as UnmanagedEtcd
}

test.each<[RegExp, Record<string, string>, Partial<UnmanagedEtcd>]>([
  [/also runs sshd.*a unit of its own/, {}, { starter: { kind: 'shared', name: 'ssh.service', others: ['sshd'] } }],
  [/without a unit.*a unit of its own/, {}, { starter: { kind: 'unknown' } }],
  [/no permanent file/, {}, { starter: { ...unit, file: '' } }],
  [/no permanent file/, {}, { starter: { ...unit, file: '/run/systemd/transient/etcd.service' } }],
  [/containers etcd, backup/, {}, { starter: { kind: 'manifest', file: '/m.yaml' }, containers: ['etcd', 'backup'] }],
  [/runs ExecStop=.bin.etcdctl/, {}, { surroundings: { related: [], hooks: [], stops: ['ExecStop=/bin/etcdctl'] } }],
  [/DynamicUser=yes.*DynamicUser=no/, {}, { surroundings: { related: [], hooks: [], hasDynamicUser: true } }],
  [/CAP_SYS_PTRACE/, {}, { isHidden: true }],
  [/replace auto-tls/, { ...secure, 'auto-tls': 'true' }, {}],
  [/member update.*remove peer-auto-tls/, { 'listen-peer-urls': 'https://10.0.0.1:2380', 'peer-auto-tls': 'true' }, {}],
  [/only for its clients.*peer-cert-file.*member update/, secure, {}],
])('names the obstacle and its steps: %s', (expected, settings, parts) => {
  const texts = hostObstacles(survey(unmanagedMember(1, settings, parts), unmanagedMember(2))).map(
    (each) => `${each.message} ${each.next}`,
  )
  expect(texts).toEqual([expect.stringMatching(expected)])
})

test('auto-tls without an https listener is no obstacle', () => {
  expect(hostObstacles(survey(unmanagedMember(1, { 'auto-tls': 'true', 'peer-auto-tls': 'true' })))).toEqual([])
})

test('the notes name what happens to the previous unit, once for equal hosts', () => {
  const tied = etcdWith({ surroundings: { related: ['patroni.service'], hooks: [] } })
  const alone = etcdWith({ surroundings: { related: [], hooks: ['ExecStartPre=/sbin/ip'], closed: ['/data'] } })
  expect(hostNotes(new Map(Object.entries({ a: tied, b: tied, c: alone })))).toEqual([
    expect.stringMatching(/^a, b: .*stays active.*patroni.service$/),
    'c: the conversion stops and masks etcd.service',
    expect.stringContaining('will not run ExecStartPre=/sbin/ip'),
    expect.stringContaining('chmod o+x /data'),
  ])
})
