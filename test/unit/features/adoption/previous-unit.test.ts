import { expect, test } from 'vitest'

import { unitText } from '#deployed/service/unit.ts'
import { managedUnit } from '#features/adoption/own/units.ts'
import { readProcesses, type UnmanagedProcess } from '#found/processes.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { compared, started, usualFlags } from './compared.ts'

function withUnit(index: number, lines: string[], facts: string[] = [], parts: Partial<UnmanagedProcess> = {}) {
  const output = ['process 7', ...lines.map((line) => `directive ${line}`), ...facts].join('\n')
  const { tuning, dependencies = [], directives = [], variables = [] } = readProcesses(output)[0] ?? expect.fail()
  return started(index, usualFlags(index, 'http'), { tuning, dependencies, directives, variables, ...parts })
}

function rows({ differences }: ReturnType<typeof compared>): string[] {
  return differences.map(({ member, subject, now, after }) => `${member} ${subject}: ${now} > ${after}`)
}

test('dependencies reach the section [Unit] of the new unit, from which adopt can read them back', async () => {
  const lines = ['After=network.target vpn.service', 'Requires=vpn.service', 'Nice=1']
  const result = compared(await withUnit(1, lines, ['after systemd-journald.socket basic.target disk.service']))
  const { cluster } = result
  const node = cluster.nodes[0] ?? expect.fail()
  const text = unitText(clusterOn(cluster, node), node, 252)
  expect(text).toContain('[Unit]\nAfter=vpn.service\nRequires=vpn.service\nAfter=disk.service\n[Service]\nNice=1\n')
  expect(managedUnit('etcd', '3.5.21', text, 'ETCD_NAME=s1\n')?.dropIn).toEqual(cluster.service.dropIn)
  expect(rows(result)).toEqual([])
})

test('the dependency of one member starts no unit on the other hosts', async () => {
  const one = await withUnit(1, ['After=vpn.service', 'Wants=vpn.service'])
  expect(rows(compared(one, await withUnit(2, [])))).toEqual([
    's1 Wants= of the unit: vpn.service > not set',
    's2 After= of the unit: not set > vpn.service',
  ])
})

test.each([
  [['Restart=no', 'Restart=always'], ['Restart= of the unit: always > on-failure']],
  [['OfANewSystemd=7'], ['OfANewSystemd= of the unit: 7 > not set']],
  [['Requires=vpn@%i.service'], ['Requires= of the unit: vpn@%i.service > not set']],
  [['ConditionHost=a', 'ConditionHost=b'], ['ConditionHost= of the unit: a b > not set']],
  [['RestartSec=5s', 'PrivateTmp=true', 'ExecStart=set', 'BindPaths=/a', 'BindPaths='], []],
])('the lines %j differ by %j', async (lines, expected) => {
  expect(rows(compared(await withUnit(1, lines)))).toEqual(expected.map((row) => `s1 ${row}`))
})

test('variables that are not kept are listed by their names', async () => {
  const facts = ['tuning Environment=GOGC=50', ...['GOGC', 'PATH', 'TZ'].map((name) => `variable ${name}`)]
  expect(rows(compared(await withUnit(1, [], facts)))).toEqual(['s1 other variables: TZ > not set'])
})

test('a member that leaves its container no longer needs Docker', async () => {
  const member = await withUnit(1, ['Requires=docker.service'], [], { root: '/proc/7/root' })
  expect(rows(compared(member))).toContain('s1 Requires= of the unit: docker.service > not set')
})

test.each([
  ['/var/lib', '/home/lib', 1],
  ['/var/lib', '/mnt/lib', 0],
  ['/other', '/home/lib', 0],
])('a link from %s to %s hides the data from the new unit: %i', async (path, target, count) => {
  expect(compared(await withUnit(1, [], [], { links: [{ path, target }] })).obstacles).toHaveLength(count)
})
