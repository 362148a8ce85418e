import { expect, test } from 'vitest'

import { diagnoseFailedStart } from '#deployed/service/diagnosis.ts'
import { replacedMessage } from '#deployed/service/replaced-check.ts'
import { lastStarts } from '#features/status/read.ts'
import { withoutClients } from '#observe/log-without-clients.ts'
import { withoutStartQuestions } from '#observe/network/start-questions.ts'
import { memberFailure } from '#steps/scripts/startup-failure.ts'
import { cluster } from '../../observe/samples.ts'

const starting = 'Starting etcd.service - etcd member node1 of cluster prod...\n'
const ran = `${starting}dial tcp 10.0.0.2:2380: connection refused\nStopped etcd.service - etcd member node1 of cluster prod.\n`
const crashed = `${starting}panic: assertion failed: Page expected to be: 426\netcd.service: Failed with result 'exit-code'.\n`

test.each([
  ['the present start, not an earlier one that ended normally', ran + starting, starting],
  [
    'also the start before if it failed, as a member that crashes again has logged no cause yet',
    ran + crashed + starting,
    crashed + starting,
  ],
  ['all lines of a member that has run for long', 'dial tcp\n', 'dial tcp\n'],
])('the cause of a problem is searched in %s', (_, journal, expected) => {
  expect(lastStarts(journal)).toBe(expected)
})

test.each([
  [' on client endpoint', '10.0.0.2', true, 'peers-unreachable'],
  [' on client endpoint', '127.0.0.1', true, 'peers-unreachable'],
  [' on client endpoint', '127.0.0.1', false, 'certificate-mismatch'],
  [' on peer endpoint', '10.0.0.9', true, 'certificate-mismatch'],
  ['', '10.0.0.9', true, 'peers-unreachable'],
  ['', '10.0.0.2', true, 'certificate-mismatch'],
])('judges a rejected connection%s from %s (the member has answered: %s)', (side, address, hasAnswered, code) => {
  const log = `{"level":"warn","msg":"rejected connection${side}","remote-addr":"${address}:1","error":"remote error: tls: bad certificate"}\ndial tcp: i/o timeout`
  expect(
    diagnoseFailedStart(withoutClients(log, { hosts: new Set(['10.0.0.2']), hasAnswered }), {
      name: 'node1',
      canBeReplaced: true,
    })?.code,
  ).toBe(code)
})

test('a rejected client is not the cause of a failed start', () => {
  const log = '{"msg":"rejected connection on client endpoint","remote-addr":"10.0.0.9:1","error":"i/o timeout"}'
  const explain = memberFailure(cluster(), cluster().nodes[0] ?? expect.fail(), 'start', true)
  const stdout = `#@ report\nActiveState=failed\n#@ journal\n${log}`
  expect(explain({ stdout, stderr: '', code: 1 }).code).toBe('start-failed')
})

test.each([
  ['the questions of starting peers', ['01.1 2', '01.2 3', '01.9 2', '06.4 2'], 'peers-unreachable'],
  ['a peer that keeps distrusting the member', ['01.1 2', '01.2 2', '01.3 2'], 'certificate-mismatch'],
])('judges failed handshakes that are %s', (_, attempts, code) => {
  const lines = attempts.map((attempt) => {
    const [second, peer] = attempt.split(' ')
    return `{"level":"warn","ts":"2026-03-01T03:00:${second}Z","msg":"rejected connection on peer endpoint","remote-addr":"10.0.0.${peer}:1","error":"remote error: tls: bad certificate"}`
  })
  const log = withoutStartQuestions([...lines, 'dial tcp: i/o timeout'].join('\n'))
  expect(diagnoseFailedStart(log, { name: 'node1', canBeReplaced: true })?.code).toBe(code)
})

test('explains a member that refuses to start', () => {
  const log = `${starting}${replacedMessage}\netcd.service: Failed with result 'exit-code'.`
  expect(diagnoseFailedStart(log, { name: 'node1', canBeReplaced: false })?.code).toBe('cluster-replaced')
})
