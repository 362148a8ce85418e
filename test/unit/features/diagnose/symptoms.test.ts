import { expect, test } from 'vitest'

import { conclude, diagnosisExitCode } from '#features/diagnose/conclude.ts'
import type { Gap, Recording } from '#features/diagnose/recording.ts'
import { diagnosisText } from '#features/diagnose/text.ts'
import { noColors } from '#ui/colors.ts'
import { findingsIn, recorded } from './recorded.ts'
import { everywhere, withLog, type Line } from './with-log.ts'

const textOf = (recording: Recording): string => diagnosisText(conclude(recording), { colors: noColors })

const codeOf = (recording: Recording): number => diagnosisExitCode(conclude(recording), recording)

const back = (node: number, atS: number): Line[] => [
  [node, atS - 0.5, 'start'],
  [node, atS, 'ready'],
]
const restart = (node: number, fromS: number, toS: number): Line[] => [[node, fromS, 'stop'], ...back(node, toS)]
const every = (stepS: number, times: number, [node, atS, kind, more]: Line): Line[] =>
  Array.from({ length: times }, (_, turn) => [node, atS + turn * stepS, kind, more ?? {}])
const leaderless = (node: number, fromS: number): Line[] => [
  ...every(2, 10, [node, fromS, 'campaign']),
  [node, fromS + 20, 'leader', { peer: 'node1', number: 2 }],
]
const odd = { level: 'warn', message: 'something new' } as const
const twoAtOnce = [...restart(2, 100, 106), ...restart(3, 101, 107)]

// oxfmt-ignore
test.each<[string, Line[], string[]]>([
  ['restarts in turn', [...restart(2, 100, 106), ...restart(3, 107, 113)], []],
  ['restarts that overlap', twoAtOnce, ['member-stopped node2 node3']],
  ['a restart while another member has crashed', [[1, 50, 'exit', { name: 'KILL' }], ...restart(2, 100, 106), ...back(1, 400)], ['member-crashed node1', 'member-stopped node2']],
  ['a long stop', restart(2, 100, 200), ['member-stopped node2']],
  ['a slow reboot', [...restart(2, 100, 200), [2, 190, 'boot']], []],
  ['restarts again and again', [100, 160, 220].flatMap((atS) => restart(2, atS, atS + 2)), ['member-stopped node2']],
  ['a member that was down since before the period', back(2, 900), ['no-cause-found']],
  ['a power failure of all hosts', [1, 2, 3].flatMap((node): Line[] => [[node, 100, 'boot'], ...back(node, 110)]), ['no-cause-found']],
  ['a new cluster', [1, 2, 3].flatMap((node): Line[] => [[node, 100 + node, 'start'], [node, 100.1 + node, 'bootstrap'], [node, 101 + node, 'campaign'], [node, 105, 'leader', { peer: 'node1', number: 2 }], [node, 105.1, 'ready']]), []],
  ['a leader whose followers stand still', [[1, 99.999, 'campaign'], [1, 100, 'leader-lost', { peer: 'node1' }], ...leaderless(1, 100)], ['host-paused node2', 'host-paused node3']],
  ['one time-out', [[1, 100, 'timeout']], ['no-cause-found']],
  ['mild slowness that lasts', every(1, 30, [1, 100, 'slow-request', { tookMs: 200 }]), ['no-cause-found']],
  ['a slow request now and then', every(60, 30, [1, 100, 'slow-request', { tookMs: 200 }]), []],
  ['a rare warning', every(600, 5, [1, 100, 'warning', odd]), []],
  ['a frequent warning', every(10, 5, [1, 100, 'warning', odd]), ['unexplained-warning node1']],
  ['a frequent warning that fits no known cause', every(10, 5, [1, 100, 'buffer-full', odd]), ['unexplained-warning node1']],
  ['an error', [[1, 100, 'warning', { ...odd, level: 'error' }]], ['unexplained-warning node1']],
  ['the errors of a stop', [...restart(1, 100, 102), [1, 100.1, 'warning', { ...odd, level: 'error' }]], []],
  ['health checks', every(2, 50, [1, 100, 'port-probe', odd]), []],
  ['a port scan', [[1, 100, 'client-rejected', { address: '10.0.0.9', name: 'no-tls' }]], ['client-rejected node1']],
  ['a client without TLS', every(5, 3, [1, 100, 'client-rejected', { address: '10.0.0.9', name: 'no-tls' }]), ['client-rejected node1']],
  ['an alarm that has ended', [...everywhere(100, 'alarm', { name: 'NOSPACE' }), ...everywhere(200, 'alarm-end', { name: 'NOSPACE' })], ['alarm']],
])('the log of %s', async (_, lines, expected) => {
  expect(findingsIn(await withLog(lines)).toSorted()).toEqual(expected)
})

test.each<[string, Line[], number]>([
  ['two members are stopped', twoAtOnce, 5000],
  ['one member has no leader', leaderless(2, 100), 0],
  [
    'the leader has stepped down, and the others log nothing',
    [[1, 100, 'leader-lost', { peer: 'node1' }], ...leaderless(1, 100)],
    20_000,
  ],
  ['two members have no leader', [...leaderless(2, 100), ...leaderless(3, 105)], 15_000],
])('the length of the outage if %s', async (_, lines, outageMs) => {
  const { effects, findings } = conclude(await withLog(lines))
  expect([effects.outageMs, findings[0]?.effects.outageMs]).toEqual([outageMs, outageMs])
})

test.each<[string, number, number | undefined, boolean, boolean]>([
  ['restart', 90, 120, true, true],
  ['restart', 90, undefined, true, true],
  ['restart', 90, 120, false, false],
  ['restart', 20, 60, true, false],
  ['stop', 90, 102, false, true],
  ['start', 104, 108, false, false],
])(
  '%s from %d to %s s, with consent: %s, allows an outage: %s',
  async (command, atS, endS, allowsDowntime, isAllowed) => {
    const recording = await withLog([...twoAtOnce, [1, 109, 'timeout', { count: 9 }]])
    const ms = (seconds: number): number => recording.sinceMs + 1000 * seconds
    recording.history = [{ command, atMs: ms(atS), endedMs: endS && ms(endS), allowsDowntime }]
    expect(findingsIn(recording)).toEqual(isAllowed ? [] : ['member-stopped node2 node3'])
  },
)

test.each([
  ['stop', []],
  ['up', ['no-cause-found']],
])('a start of all members after %s before the period', async (command, expected) => {
  const recording = await withLog([1, 2, 3].flatMap((node) => back(node, 900)))
  recording.history = [{ command, atMs: recording.sinceMs - 1e6, endedMs: recording.sinceMs - 9e5 }]
  expect(findingsIn(recording)).toEqual(expected)
})

test('a learner does not count for the quorum', async () => {
  const recording = await withLog(twoAtOnce)
  expect(findingsIn({ ...recording, voters: ['node1', 'node2', 'a1', 'a2', 'a3'] })).toEqual([])
})

test.each<[string, (recording: Recording) => unknown, string[]]>([
  ['NOSPACE', (recording) => (recording.isOutOfSpace = true), ['alarm']],
  ['CORRUPT', (recording) => (recording.corrupt = ['node2']), ['alarm']],
  ['a silent member', ({ hosts: [first] }) => first && (first.member = 'silent'), ['no-cause-found']],
  [
    'a bad link to a client',
    ({ hosts }) => hosts[0]?.sample?.clients.map((each) => (each.resent = 9)),
    ['no-cause-found'],
  ],
  ['time-outs', (recording) => fail(recording, 'Unavailable'), ['no-cause-found']],
  ['refusals', (recording) => fail(recording, 'PermissionDenied'), ['requests-refused node1']],
])('a sample with %s is no all-clear', async (_, change, expected) => {
  const recording = await recorded('restart')
  for (const host of recording.hosts) host.events = []
  change(recording)
  expect(findingsIn(recording)).toEqual(expected)
})

test.each([
  ['Range', true, []],
  ['Put', true, ['requests-refused node1']],
  ['Authenticate', true, ['requests-refused node1']],
  ['Range', false, ['requests-refused node1']],
])('earlier calls of %s without a login, if our scripts use a password: %s', async (method, usesPassword, expected) => {
  const recording = await recorded('idle')
  const [first = expect.fail()] = recording.hosts
  first.usesPassword = usesPassword
  for (const metrics of [first.before, first.after])
    Object.assign(metrics ?? {}, { failures: [{ method, status: 'InvalidArgument', count: 100 }] })
  Object.assign(first.after?.figures ?? {}, { startedAtS: recording.sinceMs / 1000 })
  expect(findingsIn(recording)).toEqual(expected)
})

test.each([
  [10, true, []],
  [200, true, ['requests-refused node1']],
  [10, false, ['requests-refused node1']],
])(
  '%d calls without a login in the sample, if our scripts use a password: %s',
  async (count, usesPassword, expected) => {
    const recording = await recorded('idle')
    const [first = expect.fail()] = recording.hosts
    first.usesPassword = usesPassword
    Object.assign(first.before ?? {}, { failures: [] })
    Object.assign(first.after ?? {}, { failures: [{ method: 'Status', status: 'InvalidArgument', count }] })
    expect(findingsIn(recording)).toEqual(expected)
  },
)

test.each([
  [3, true, false],
  [12, true, true],
  [3, false, true],
])('%d slow logins a second for 10 s, if our scripts use a password: %s', async (count, usesPassword, isStorm) => {
  const recording = await withLog(every(1, 10, [1, 100, 'slow-answer', { operation: 'login', tookMs: 800, count }]))
  for (const host of recording.hosts) host.usesPassword = usesPassword
  expect(findingsIn(recording).includes('login-storm node1')).toBe(isStorm)
})

test('a few wrong passwords are a storm also if our scripts use a password', async () => {
  const recording = await withLog(every(1, 10, [1, 100, 'login-failed', { count: 3 }]))
  for (const host of recording.hosts) host.usesPassword = true
  expect(findingsIn(recording)).toContain('login-storm node1')
})

function fail({ hosts: [first] }: Recording, status: string): void {
  Object.assign(first?.before ?? {}, { failures: [{ method: 'Put', status, count: 100 }] })
  Object.assign(first?.after ?? {}, { failures: [{ method: 'Put', status, count: 110 }] })
}

test('clients are blamed for the descriptors only if they hold them', async () => {
  const recording = await recorded('no-descriptors')
  const { etcd, clients = [] } = recording.hosts[1]?.sample ?? {}
  Object.assign(etcd ?? {}, { descriptors: { used: 1024, limit: 1024 } })
  expect(findingsIn(recording)).toEqual(['file-limit node2'])
  Object.assign(clients[0] ?? {}, { connections: 990 })
  expect(findingsIn(recording)).toEqual(['connections node2'])
})

test('a report without findings names the members that no client has reached', async () => {
  expect(textOf(await recorded('idle'))).toContain('No other machine used node1, node2 and node3')
  expect(textOf(await recorded('busy'))).not.toContain('No other machine')
})

test('an unknown warning is shown if it falls into an incident', async () => {
  const recording = await withLog([
    ...twoAtOnce,
    [1, 103, 'warning', odd],
    [1, 900, 'warning', { ...odd, message: 'alone' }],
  ])
  expect(textOf(recording)).toMatch(/1 +node1 +[\d: -]+"something new"/)
  expect(textOf(recording)).not.toContain('alone')
  expect(conclude(recording).warnings).toHaveLength(2)
})

test.each<[Gap[], number]>([
  [['host'], 4],
  [['sample'], 4],
  [['metrics'], 4],
  [['log'], 4],
  [['log-begins-late'], 4],
  [['log-sampled', 'log-searched-partly'], 4],
  [['log-sampled'], 0],
  [['log-level'], 0],
  [['log-level', 'log-begins-late'], 0],
])('the gaps %j allow no all-clear, and give the exit code %i', async (gaps, code) => {
  const recording = await withLog([])
  expect(textOf(recording)).toContain('No incident')
  recording.hosts[0]?.gaps.push(...gaps)
  expect(textOf(recording)).not.toContain('No incident')
  expect(codeOf(recording)).toBe(code)
})

test('a log need not be older than the cluster', async () => {
  const recording = await withLog([])
  recording.hosts[0]?.gaps.push('log-begins-late')
  expect([1, -1].map((ms) => codeOf({ ...recording, createdAtMs: recording.sinceMs + ms }))).toEqual([0, 4])
})

test('a monitor is reported, but is no failure and hides none', async () => {
  const monitor = every(15, 20, [
    1,
    100,
    'client-rejected',
    { ...odd, message: 'rejected connection', address: '10.0.0.9', name: 'no-certificate' },
  ])
  const recording = await withLog(monitor)
  expect(conclude(recording).findings).toMatchObject([{ code: 'client-rejected', grave: false }])
  expect(codeOf(recording)).toBe(0)
  expect(codeOf({ ...recording, cutOffClients: ['10.0.0.9'] })).toBe(4)
  expect(codeOf(await withLog(monitor.slice(0, 1)))).toBe(0)
  expect(codeOf(await withLog([...monitor, [1, 150, 'warning', { ...odd, level: 'error' }]]))).toBe(4)
})
