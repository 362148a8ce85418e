import { expect, test } from 'vitest'

import { failureReport, type Failure } from '../../failures/report.ts'
import type { RecentRun } from '../../instruments/recent-runs.ts'

const startedMs = 100_000
const quiet: Failure = { startedMs, nowMs: 104_000, runs: [], journals: [], command: 'npx vitest …', secrets: [] }

function run(args: string, facts: Partial<Omit<RecentRun, 'stdout'>> & { stdout?: string } = {}): RecentRun {
  const ended = { code: 3, signal: null, seconds: 1.25 }
  return { startedMs, ended, stderr: [], ...facts, args: args.split(' '), stdout: [Buffer.from(facts.stdout ?? '')] }
}

test('each command has its arguments, exit code, duration and last lines, with events in words', () => {
  const events = [
    { type: 'lock-taken', hosts: ['node1'] },
    { type: 'progress', id: '1', host: 'node1', what: 'push', done: 1 },
    { type: 'error', error: { message: 'no quorum', exitCode: 3, host: 'node1', next: ['start node2'] } },
  ]
  const stdout = ['first', ...Array.from({ length: 11 }, () => 'more'), ...events.map((event) => JSON.stringify(event))]
  const report = failureReport({ ...quiet, runs: [run('up --json', { stdout: stdout.join('\n') })] })
  expect(report).toMatch(/^Last etcd-deploy commands:\n {2}etcd-deploy up --json: exit code 3 after 1\.3 s\n {4}more\n/)
  expect(report).toContain('    lock taken on node1\n    node1\n    no quorum\n    start node2\n\nRun it alone:\n')
  expect(report).not.toMatch(/first|push/)
})

test('commands before the test are shown only if it ran none itself', () => {
  const [before, own] = [run('up', { startedMs: startedMs - 1 }), run('status')]
  expect(failureReport({ ...quiet, runs: [before, own] })).not.toContain('etcd-deploy up')
  const report = failureReport({ ...quiet, runs: [before] })
  expect(report).toMatch(/^Last etcd-deploy command, before this test:\n {2}etcd-deploy up: /)
})

test('commands that still run or were ended by a signal are marked', () => {
  const { ended: _, ...running } = run('up')
  const killed = run('stop', { ended: { code: null, signal: 'SIGKILL', seconds: 2 } })
  const report = failureReport({ ...quiet, runs: [running, killed] })
  expect(report).toContain('etcd-deploy up: still running after 4.0 s\n')
  expect(report).toContain('etcd-deploy stop: ended by SIGKILL after 2.0 s\n')
})

test('journals omit traces and repeated fields, and hosts without lines are left out', () => {
  const line = (caller: string, msg: string) =>
    `Dec 22 22:23:28 etcd[357]: {"level":"warn","ts":"2026","caller":"${caller}","msg":"${msg}","took":"2s"}\n`
  const text = line('txn/util.go:93', 'slow') + line('traceutil/trace.go:195', 'trace')
  const report = failureReport({
    ...quiet,
    journals: [
      { host: 'node1', text },
      { host: 'node2', text: '' },
    ],
  })
  expect(report).toBe(
    'Journal of node1:\n  Dec 22 22:23:28 etcd[357]: warn: slow "took":"2s"}\n\nRun it alone:\n  npx vitest …',
  )
})

test('no secret is shown, even if only its end is among the last lines', () => {
  const key = `-----BEGIN PRIVATE KEY-----\n${'MIIE\n'.repeat(20)}-----END PRIVATE KEY-----`
  const stdout = [key, JSON.stringify({ key }), 'sudo: hidden1', 'password: "hidden2 \\"hidden3"'].join('\n')
  const report = failureReport({
    ...quiet,
    secrets: ['hidden1'],
    runs: [run('exec -- etcdctl --user root:hidden4 get a', { stdout })],
    journals: [{ host: 'node1', text: `PASSPHRASE=hidden5 ${key}` }],
  })
  expect(report).not.toMatch(/hidden|MIIE/)
  expect(report).toContain('etcd-deploy exec -- etcdctl --user root:[redacted] get a: ')
})
