import { expect, test } from 'vitest'

import { readProcesses } from '#found/processes.ts'

const id = '7468c04bd94af2dd8925ef4d9a640fa7a69ceba4d53ba3f81cf1bba50b83dfbe'
const unit = ['unit etcd.service', 'FragmentPath /etc/systemd/system/etcd.service', 'UnitFileState enabled']
const ofUnit = { kind: 'unit', name: 'etcd.service', isPackaged: false, isEnabled: true }

test.each<[string, string[], object]>([
  ['a unit', ['cgroup /system.slice/etcd.service', ...unit], ofUnit],
  ['a unit that runs docker run', [`cgroup /system.slice/docker-${id}.scope`, ...unit], ofUnit],
  [
    'a container, with the control groups of systemd',
    [`cgroup /system.slice/docker-${id}.scope`],
    { kind: 'container' },
  ],
  ['a container, with those of Docker', [`cgroup /docker/${id}`], { kind: 'container' }],
  ['a host that is a container', [`cgroup /docker/${id}/user.slice/session-1.scope`], { kind: 'unknown' }],
  [
    'a static Pod',
    [
      `cgroup /kubepods.slice/kubepods-pod1.slice/cri-containerd-${id}.scope`,
      'manifest /etc/kubernetes/manifests/etcd.yaml',
    ],
    { kind: 'manifest', file: '/etc/kubernetes/manifests/etcd.yaml' },
  ],
  ['a Pod without a manifest', [`cgroup /kubepods/besteffort/pod1/${id}`], { kind: 'pod' }],
])('recognises %s', (_, lines, starter) => {
  const [found] = readProcesses(['process 7', 'executable /usr/bin/etcd', ...lines].join('\n'))
  expect(found?.starter).toMatchObject(starter)
})

test('reads the limits of a unit as systemd does', () => {
  const limits = [
    'LimitNOFILE=4096',
    'IPAddressAllow=a',
    'MemoryMax=1G',
    'LimitNOFILE=65536',
    'IPAddressAllow=b',
    'MemoryMax=',
  ]
  const [found] = readProcesses(['process 7', ...limits.map((line) => `directive ${line}`)].join('\n'))
  expect(found?.tuning).toEqual(['IPAddressAllow=a', 'IPAddressAllow=b'])
})

test.each<[string[], string[], string?]>([
  [['ConditionPathIsMountPoint=/a', 'AssertPathIsMountPoint=/b', 'ConditionHost='], ['AssertPathIsMountPoint=/b']],
  [['AssertPathIsMountPoint=/a', 'AssertPathIsMountPoint=', 'AssertHost=b'], ['AssertHost=b']],
  [['ConditionPathIsMountPoint=a'], []],
  [
    ['Requires=a.service', 'Requires=', 'BindTo=b.service', 'Conflicts=c.service', 'Conflicts='],
    ['Requires=a.service', 'BindsTo=b.service', 'Conflicts=c.service'],
  ],
  [['Requires=a.service # the vpn', 'Wants=a.service,b.service c'], ['Requires=a.service']],
  [['RequiresMountsFor="/a" b'], ['RequiresMountsFor=/a']],
  [
    ['LimitCORE=0', 'LimitCORE=', 'PrivateTmp=yes', 'PrivateTmp='],
    ['LimitCORE=0', 'PrivateTmp=yes'],
  ],
  [['IOSchedulingPriority=0', 'IOSchedulingClass=', 'BindReadOnlyPaths=/a', 'BindPaths='], []],
  [
    ['AllowedCPUs=0', 'AllowedCPUs=1'],
    ['AllowedCPUs=0', 'AllowedCPUs=1'],
  ],
  [['MemoryMax=50%', 'MemoryMax=2G # more', 'MemoryMax="3G"'], ['MemoryMax=50%']],
  [['Slice=%p.slice', 'Slice=', 'Slice=other'], ['Slice=etcd.slice']],
  [
    ['Slice=%j.slice', 'Requires=vpn@%i.service', 'RequiresMountsFor=/%I', 'SyslogIdentifier=%N%%p'],
    ['Slice=etcd.slice', 'Requires=vpn@a-b.service', 'RequiresMountsFor=/a/b', 'SyslogIdentifier=my-etcd@a-b%%p'],
    'my-etcd@a-b.service',
  ],
])('systemd applies %j as %j', (lines, expected, unit = 'etcd.service') => {
  const [found] = readProcesses(['process 7', `unit ${unit}`, ...lines.map((line) => `directive ${line}`)].join('\n'))
  expect([found?.tuning, found?.dependencies, found?.directives].flat()).toEqual(expected)
})

test('a limit with an unresolved specifier is listed, but not kept', () => {
  const [found] = readProcesses('process 7\nunit etcd.service\ndirective IPIngressFilterPath=%t/a')
  expect(found).toMatchObject({ tuning: [], directives: ['IPIngressFilterPath=%t/a'] })
})

test.each([Buffer.from('\uFEFFa: 1\rb: 2\r'), Buffer.from('\uFEFFa: 1\r\nb: 2\r\n', 'utf16le')])(
  'a configuration file and a manifest are decoded as by Go: %#',
  (bytes) => {
    const [found] = readProcesses(`process 7\nconfig ${bytes.toString('base64')}\npod ${bytes.toString('base64')}`)
    expect(found).toMatchObject({ config: 'a: 1\nb: 2\n', pod: 'a: 1\nb: 2\n' })
  },
)
