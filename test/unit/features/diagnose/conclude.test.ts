import { readFileSync } from 'node:fs'

import { expect, test } from 'vitest'

import { causes } from '#features/diagnose/causes/all.ts'
import { conclude, diagnosisExitCode } from '#features/diagnose/conclude.ts'
import type { HostRecord } from '#features/diagnose/recording.ts'
import { diagnosisText } from '#features/diagnose/text.ts'
import { sinceArguments } from '#features/exec/logs/since.ts'
import { noColors } from '#ui/colors.ts'
import { findingsIn, recorded } from './recorded.ts'
import { everywhere, withLog, type Line } from './with-log.ts'

const election = everywhere(101, 'leader', { peer: 'node2', number: 9 })
const missed = everywhere(100, 'peer-lost', { peer: 'node1' }).slice(1)
const slowFor = (seconds: number): Line[] =>
  Array.from({ length: seconds }, (_, at) => [2, 3593 + at, 'slow-request', { tookMs: 300, count: 30 }])
const waited = everywhere(100, 'slow-request', { operation: 'read', tookMs: 4000, keys: 9000, bytes: 1e6 })

// oxfmt-ignore
test.each<[string, Line[], string[]]>([
  ['an election without any sign', election, ['no-cause-found']],
  ['a handover', [[1, 101, 'transfer'], ...election], []],
  ['large reads that only waited', waited, ['no-cause-found']],
  ['shared storage', [...waited, ...everywhere(100, 'slow-fsync', { tookMs: 4000 })], ['disk-stall node1 node2 node3']],
  ['a compaction that waited for a disk', [...waited, [2, 100, 'slow-fsync', { tookMs: 4000 }], [2, 100, 'compaction', { tookMs: 4000 }]], ['disk-stall node2']],
  ['a revocation that was slow on one member', [[2, 100, 'slow-request', { operation: 'revoke', tookMs: 900 }]], []],
  ['a deletion that was slow on all', everywhere(100, 'slow-request', { operation: 'delete', tookMs: 900 }), ['large-delete']],
  ['an OOM kill', [[1, 100, 'oom-kill', { name: 'etcd' }], [1, 100, 'exit', { name: 'KILL' }], ...missed, ...election], ['out-of-memory node1']],
  ['an OOM kill of another program', [[1, 100, 'oom-kill', { name: 'java' }]], []],
  ['a full disk', [[1, 100, 'disk-full'], [1, 100, 'exit', { name: 'FAILURE' }]], ['disk-full node1']],
  ['a reset', [...missed, ...election, [1, 120, 'boot'], [1, 121, 'start'], [1, 122, 'ready']], ['member-crashed node1']],
  ['a new container', [...missed, ...election, [1, 120, 'respawn'], [1, 121, 'start'], [1, 122, 'ready']], ['member-crashed node1']],
  ['a late new container after an OOM kill', [[1, 100, 'oom-kill', { name: 'etcd' }], ...missed, [2, 125, 'peer-lost', { peer: 'node1' }], [1, 140, 'respawn'], [1, 142, 'ready']], ['out-of-memory node1']],
  ['a planned reboot', [[1, 100, 'stop'], ...missed, ...election, [1, 120, 'boot'], [1, 121, 'start'], [1, 122, 'ready']], []],
  ['repeated snapshots', [100, 200, 300].map((atS) => [1, atS, 'snapshot-sent', { peer: 'node3' }]), ['follower-behind node3']],
  ['a past drift', [100, 130, 160].flatMap((atS) => everywhere(atS, 'clock-drift', { peer: 'node1', tookMs: 9000 }).slice(1)), ['clocks-differ node1']],
  ['no file descriptors', [[3, 100, 'no-descriptors']], ['file-limit node3']],
])('the log of %s', async (_, lines, expected) => {
  expect(findingsIn(await withLog(lines))).toEqual(expected)
})

test('the manual lists the code of each finding', () => {
  const page = readFileSync(new URL('../../../../docs/diagnose.md', import.meta.url), 'utf8')
  const codes = causes.map(({ finding }) => finding)
  expect(new Set(page.match(/(?<=^- `)[a-z-]+(?=`:)/gm))).toEqual(new Set(codes))
})

// oxfmt-ignore
test.each<[string, Line[]]>([
  ['no-cause-found', election],
  ['member-crashed', [[1, 101, 'exit', { name: 'FAILURE' }], [1, 102, 'start'], [1, 103, 'ready']]],
  ['unexplained-warning', Array.from({ length: 60 }, (_, at) => [1, 101 + at, 'warning', { level: 'warn', message: 'odd', count: 10 }])],
])('the advice for %s reads the logs from a minute earlier', async (code, lines) => {
  const recording = await withLog(lines)
  const { next = [] } = conclude(recording).findings.find((each) => each.code === code) ?? {}
  const [, since = ''] = /etcd-deploy logs --since (\S+)$/m.exec(next.join('\n')) ?? []
  expect(sinceArguments(since, 0).journalctl).toBe(`@${Math.floor(recording.sinceMs / 1000) + 41}`)
})

test('a cause that returns is one finding', async () => {
  const { findings } = conclude(await withLog([300, 600, 900].map((atS) => [2, atS, 'slow-fsync', { tookMs: 3000 }])))
  expect(findings).toMatchObject([{ code: 'disk-stall', occurrences: 3 }])
})

// oxfmt-ignore
test.each<[string, (host: HostRecord) => unknown]>([
  ['clocks-differ node2', (host) => (host.clock = { leastMs: 30_000, mostMs: 30_100 })],
  ['cpu-starved node2', ({ sample }) => sample && (sample.stolenShare = 0.5)],
  ['host-paused node2', ({ sample }) => sample?.etcd && (sample.etcd.isSuspended = true)],
  ['disk-stall node2', ({ sample }) => sample?.etcd && (sample.etcd.blockedShare = 1)],
  ['network-slow node2', ({ sample }) => sample?.peers.map((link) => (link.roundTripMs = 300))],
  ['watchers node2', ({ before, after }) => [before, after].map((each) => each && (each.figures.watchers = 30_000))],
  ['read-flood node2', ({ after }) => after && Object.assign(after.figures, { reads: 1e5, cpuS: 20 })],
])('a sample with slow requests shows %s', async (expected, change) => {
  const recording = await withLog(slowFor(5))
  recording.hosts.slice(1, 2).forEach(change)
  expect(findingsIn(recording)).toEqual([expected])
})

test('a host that was not read gives exit code 4, and no host at all 1', async () => {
  const recording = await withLog([])
  const unread = ({ name }: HostRecord): HostRecord => ({
    name,
    member: 'unknown',
    gaps: ['host'],
    logLines: 0,
    completeFromMs: 0,
    events: [],
  })
  const withUnread = (count: number) => ({
    ...recording,
    hosts: recording.hosts.map((host, at) => (at < count ? unread(host) : host)),
  })
  expect([0, 1, 3].map((count) => diagnosisExitCode(conclude(withUnread(count)), withUnread(count)))).toEqual([0, 4, 1])
})

test('a cause that was worse earlier is still ongoing', async () => {
  const { findings } = conclude(
    await withLog([[2, 100, 'slow-fsync', { tookMs: 4000 }], ...waited, [2, 3599, 'slow-fsync', { tookMs: 3000 }]]),
  )
  expect(findings).toMatchObject([{ code: 'disk-stall', occurrences: 2, ongoing: true }])
})

test('a period in the past gets no finding about the present', async () => {
  const recording = await recorded('free-pages')
  expect(findingsIn(recording)).toHaveLength(1)
  expect(findingsIn({ ...recording, untilMs: recording.sampled.fromMs - 1000 })).toEqual([])
})

test('a program that works on another disk is not blamed', async () => {
  const recording = await recorded('neighbour')
  for (const { sample } of recording.hosts) if (sample !== undefined) sample.deviceBytes = sample.etcd?.writtenBytes
  expect(findingsIn(recording)).toEqual(['disk-slow node2'])
})

test('a full database is in the headline, and its evidence names the last large writer', async () => {
  const recording = await recorded('no-compaction')
  const [finding] = conclude({ ...recording, isOutOfSpace: true }).findings
  expect(finding?.message).toContain('NOSPACE')
  expect(finding?.evidence.join()).toContain(recording.wal?.earlier[0]?.prefix)
})

test.each<[string, Line[], string[]]>([
  ['one hiccup', slowFor(1), []],
  ['lasting trouble', slowFor(5), ['write-flood']],
  ['a stalled disk', [...slowFor(5), [2, 3597, 'slow-fsync', { tookMs: 4000 }]], ['disk-stall node2']],
])('800 writes a second with %s', async (_, lines, expected) => {
  const recording = await withLog(lines)
  for (const { after } of recording.hosts) if (after !== undefined) after.figures.committed += 8000
  expect(findingsIn(recording)).toEqual(expected)
})

test.each<[Partial<HostRecord>, string[]]>([
  [{ gaps: ['log-begins-late'], hasVolatileJournal: true }, ['log-begins-late', 'log-volatile']],
  [{ gaps: ['log'], hasVolatileJournal: true }, ['log', 'log-volatile']],
  [{ gaps: [], hasVolatileJournal: true }, []],
  [{ gaps: ['log-begins-late'] }, ['log-begins-late']],
])('a volatile journal is reported with its remedy only if it can explain a gap: %j', async (parts, codes) => {
  const recording = await recorded('idle')
  Object.assign(recording.hosts[1] ?? {}, parts)
  const diagnosis = conclude(recording)
  expect(diagnosis.hosts[1]?.gaps.map(({ code }) => code)).toEqual(codes)
  const remedy = /next: .*exec --sudo --on node2 .*Storage=persistent/
  expect(remedy.test(diagnosisText(diagnosis, { colors: noColors }))).toBe(codes.includes('log-volatile'))
})

test.each([
  ['3.6.18', false],
  ['3.7.1', true],
])('with etcd %s, the report admits that past streamed reads are not visible: %s', async (version, isAdmitted) => {
  const recording = await withLog(election)
  for (const host of recording.hosts) host.version = version
  const diagnosis = conclude(recording)
  expect(diagnosis.findings[0]?.next.join().includes('RangeStream')).toBe(isAdmitted)
  expect(diagnosisText({ ...diagnosis, findings: [] }, { colors: noColors }).includes('RangeStream')).toBe(isAdmitted)
  expect(diagnosis.complete).toBe(true)
})
