import { describe, expect, test } from 'vitest'

import { suggest } from '#base/suggest.ts'
import { unifiedDiff } from '#desired/unified-diff.ts'
import { briefPlanText, planJson, planText, type Plan, type PlannedCommand } from '#features/cluster/plan-text.ts'
import { noColors } from '#ui/colors.ts'

const hosts = ['node1', 'node2', 'node3']
const common = ['DATA_DIR=/var/lib/etcd', 'QUOTA=8', 'RETENTION=1h', 'MODE=periodic', 'LOG=warn', 'TIMEOUT=1000']
const env = (host: string, more: string[] = []) => [`NAME=${host}`, ...common, ...more, ''].join('\n')
const unit = '[Service]\nType=notify\nNice=-10\n'
const files = (host: string) => unifiedDiff('/etc/etcd.env', '', env(host)) + unifiedDiff('/etc/etcd.service', '', unit)

const change = (host: string, diff?: string) => ({
  host,
  what: 'write /etc/etcd.env, /etc/etcd.service',
  why: 'missing',
  ...(diff === undefined ? {} : { diff }),
})
const planOfUp = (inPki: string[], waves: PlannedCommand['waves']): Plan => ({
  inPki,
  commands: [{ line: suggest`up`, notes: [], waves }],
})
const lines = (...waves: (ReturnType<typeof change> & { takesDown?: string })[][]) =>
  planText(planOfUp([], waves), noColors)
    .split('\n')
    .map((line) => line.trim())

describe('a plan for several hosts', () => {
  const shown = lines(hosts.map((host) => change(host, files(host))))

  test('shows a common change once, with all its hosts', () => {
    expect(shown.slice(0, 3)).toEqual([
      'Batch 1',
      'node1, node2, node3: write /etc/etcd.env, /etc/etcd.service',
      'missing',
    ])
  })

  test('shows the diff of an identical file once', () => {
    expect(shown.filter((line) => line === '+Type=notify')).toHaveLength(1)
    expect(shown[shown.indexOf('+Nice=-10') + 1]).toBe('same on node2, node3')
  })

  test('shows only the different lines of a similar file', () => {
    expect(shown.filter((line) => line === '+QUOTA=8')).toHaveLength(1)
    for (const host of ['node2', 'node3']) {
      const at = shown.indexOf(`/etc/etcd.env on ${host}: same as on node1, except for`)
      expect(shown[at + 1]).toBe(`+NAME=${host}`)
    }
  })
})

test('a file that lacks lines of the others is shown completely', () => {
  const shown = lines([
    change('node1', unifiedDiff('/etc/etcd.env', '', env('node', ['SNAPSHOTS=5']))),
    change('node2', unifiedDiff('/etc/etcd.env', '', env('node'))),
  ])
  expect(shown.filter((line) => line === '+QUOTA=8')).toHaveLength(2)
  expect(shown).toContain('on node2:')
})

test('a file that has little in common with the others is shown completely', () => {
  const shown = lines([
    change('node1', unifiedDiff('/etc/etcd.env', '', 'A=1\nB=1\n')),
    change('node2', unifiedDiff('/etc/etcd.env', '', 'A=2\nB=2\n')),
  ])
  expect(shown).toEqual(expect.arrayContaining(['+A=1', '+B=1', '+A=2', '+B=2']))
})

test('a common change is shown once, even if the members restart in separate waves', () => {
  // The context of the diff contains each member's own name.
  const diff = (host: string) => unifiedDiff('/etc/etcd.env', env(host), env(host).replace('QUOTA=8', 'QUOTA=9'))
  const shown = lines(...hosts.map((host) => [{ ...change(host, diff(host)), takesDown: host }]))
  expect(shown).toContain('NAME=node1')
  expect(shown).not.toContain('NAME=node3')
  expect(shown.filter((line) => line === '+QUOTA=9')).toHaveLength(1)
  expect(shown).toContain('/etc/etcd.env on node3: same as on node1')
  expect(shown).toContain('node3: write /etc/etcd.env, /etc/etcd.service (restarts node3)')
  expect(shown.at(-1)).toBe('3 changes on 3 hosts. Members that restart, in this order: node1, node2, node3.')
})

test('hosts with different reasons are listed separately', () => {
  const shown = lines([change('node1'), { ...change('node2'), why: 'differs' }])
  expect(shown.filter((line) => line.endsWith(': write /etc/etcd.env, /etc/etcd.service'))).toHaveLength(2)
})

test('a brief plan names new files without their contents, and still shows what changes in the others', () => {
  const changed = unifiedDiff('/etc/etcd.env', 'QUOTA=8\n', 'QUOTA=9\n')
  const brief = (diff: string) => briefPlanText(planOfUp([], [[change('node1', diff)]]), noColors)
  const shown = brief(unifiedDiff('/etc/etcd.service', '', unit) + changed)
  expect(shown).toMatch(/\/etc\/etcd\.service[^]*\+QUOTA=9[^]*--verbose/)
  expect(shown).not.toContain('Type=notify')
  expect(brief(changed)).not.toContain('--verbose')
})

test('the JSON output contains every diff of every host', () => {
  const wave = hosts.map((host) => change(host, files(host)))
  expect(planJson('prod', planOfUp(['make the CA'], [wave]))).toMatchObject({ pki: ['make the CA'], waves: [wave] })
})

test('new files in pki/ are listed first, and count as a change even without others', () => {
  const shown = planText(planOfUp(['make the CA', 'issue 7 certificates'], []), noColors).split('\n')
  expect(shown).toEqual(['On this machine, in pki/', '  make the CA, issue 7 certificates', 'No member restarts.'])
})

test('a plan with several commands names each, and counts the restarts of all', () => {
  const restart = (host: string) => [{ host, what: 'restart the member', why: 'it is old', takesDown: host }]
  const commands = [
    { line: suggest`upgrade`, notes: ['it first saves a snapshot'], waves: [restart('node2'), restart('node1')] },
    { line: suggest`up`, notes: [], waves: [restart('node2')] },
  ]
  const plan = { inPki: [], commands, namesCommands: true }
  const shown = planText(plan, noColors).split('\n')
  expect(shown.filter((line) => !/restart the member|it is old/.test(line))).toEqual([
    'By etcd-deploy upgrade',
    '  it first saves a snapshot',
    'Batch 1',
    'Batch 2',
    'By etcd-deploy up',
    'Batch 3',
    '3 changes on 2 hosts. Members that restart, each time the leader last: node2 twice, node1 once.',
    'To apply it, run:',
    '  etcd-deploy upgrade',
    '  etcd-deploy up',
  ])
  expect(planJson('prod', plan).commands).toMatchObject([
    { args: ['upgrade'], waveCount: 2 },
    { args: ['up'], waveCount: 1 },
  ])
})

test('a brief plan names a single missing file', () => {
  const wave = [{ ...change('node1', ''), why: '/etc/etcd.env missing' }]
  expect(briefPlanText(planOfUp([], [wave]), noColors)).toContain('/etc/etcd.env missing')
})

test('a brief plan lists no long row of missing files and no unchanged lines, and breaks only lines that are no diffs', () => {
  const added = `NAME=${'a b'.repeat(20)}`
  const diff = (host: string) => unifiedDiff('/etc/etcd.env', env(host), env(host, [added]))
  const why = '/etc/etcd.env differs, /etc/etcd.service missing, /etc/a missing, /etc/b missing'
  const wave = hosts.map((host) => ({ ...change(host, diff(host)), why }))
  expect(
    briefPlanText(planOfUp([], [wave]), noColors, 50)
      .split('\n')
      .slice(1, -1),
  ).toEqual([
    '  node1, node2, node3: write /etc/etcd.env,',
    '      /etc/etcd.service',
    '    /etc/etcd.env differs',
    '    --- /etc/etcd.env',
    '    +++ /etc/etcd.env',
    `    +${added}`,
    '    same on node2, node3',
  ])
})
