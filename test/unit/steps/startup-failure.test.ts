import { expect, test } from 'vitest'

import { nodeNamed } from '#inventory/find-node.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { memberFailure } from '#steps/scripts/startup-failure.ts'
import { cluster } from '../observe/samples.ts'

const three = cluster()
const two = withoutNode(three, 'node3')

function adviceOf(journal: string, { of = three, hadQuorum = true, isNew = false, state = 'failed' } = {}): string {
  const explain = memberFailure(of, nodeNamed(of, 'node2'), 'start', hadQuorum, { isNew })
  const stdout = `#@ report\nActiveState=${state}\n#@ journal\n${journal}`
  return [explain({ stdout, stderr: '', code: 1 }).next].flat().join('\n')
}

test.each([three, two])('a new member with damaged data is removed and added again', (of) => {
  const advice = adviceOf('invalid database', { of, isNew: true })
  expect(advice).toMatch(/check the disk[^]*member remove node2.*member add node2/)
  expect(advice).not.toMatch(/quorum|recover|member replace/)
})

test('a new member is not restarted, which its operation would refuse', () => {
  expect(adviceOf('', { state: 'activating' })).toContain('restart --on')
  expect(adviceOf('', { state: 'activating', isNew: true })).not.toContain('restart --on')
})

test('a member is replaced if the others have a quorum without it', () => {
  expect(adviceOf('invalid database')).toMatch(/^let it copy .* member replace node2\n/)
})

test.each([
  ['the members have started together', { hadQuorum: false }],
  ['it is one of two', { of: two }],
])('the advice claims nothing about the quorum if %s', (_, situation) => {
  expect(adviceOf('invalid database', situation)).toMatch(/whether the others have a quorum.*member replace.*recover/)
})

test('findmnt gets a directory, as the file does not exist', () => {
  expect(adviceOf('open /var/lib/etcd/.touch: read-only file system')).toContain('findmnt -T /var/lib/etcd on')
})

function answerOf(...journal: string[]): string | undefined {
  const explain = memberFailure(three, nodeNamed(three, 'node2'), 'start', true)
  const stdout = `#@ report\nActiveState=failed\nNRestarts=2\n#@ journal\n${journal.join('\n')}\n#@ end`
  return explain({ stdout, stderr: '', code: 1 }).answered
}

function logged(level: string, second: number, rest: string): string {
  return `{"level":"${level}","ts":"2027-01-04T10:00:0${second}Z","caller":"etcdmain/etcd.go:183","msg":${rest}`
}

test('a recognised cause is shown as one line, without its stack trace, also if that is cut off', () => {
  const failed = '"discovery failed","error":"listen tcp 10.0.0.2:2380: bind: address already in use"'
  const run = (second: number): string[] => [
    logged('warn', second, '"it is slow"}'),
    logged('fatal', second, `${failed},"stacktrace":"go.etcd.io/etcd/server/v3/etcdmain.start\\n\\tgo.etc`),
    'etcd.service: Main process exited, code=exited, status=1/FAILURE',
  ]
  expect(answerOf(...run(1), ...run(2))).toBe(
    'discovery failed: error="listen tcp 10.0.0.2:2380: bind: address already in use"',
  )
})

test('an unknown cause is shown by the last distinct warnings and the state of the unit', () => {
  const run = (second: number): string[] => [
    logged('info', second, '"starting"}'),
    logged('warn', second, '"it is odd","count":3}'),
    'an unknown error',
    'goroutine 1 [running]:',
    'main.main()',
  ]
  expect(answerOf(...run(1), ...run(2))).toBe('it is odd: count=3\nan unknown error\nActiveState=failed NRestarts=2')
})
