import { expect, test, vi } from 'vitest'

import type { ClientReading } from '#observe/clients/parse.ts'
import { watchRestarts } from '#session/clients/watch-restarts.ts'
import { skipSleeps } from '../../../clock.ts'
import {
  allMembers,
  answering,
  app,
  attempts,
  connection,
  hostAnswer,
  readingAt,
} from '../../observe/clients/sample-clients.ts'
import { connectedTo, sampleSession } from '../sample-session.ts'

const connections = allMembers.map((name) => connection(name))
const connected = readingAt(100, { connections })
const noted = readingAt(100, { connections, lost: [{ address: app, at: new Date(0).toISOString() }] })
const rejectedAt = (second: number) => readingAt(100, { connections, rejections: attempts('no-certificate', [second]) })
const line = (address = app): string =>
  `log ${Date.now() / 1000} node1 etcd[7]: {"level":"warn","msg":"rejected connection","remote-addr":"${address}:1","error":"tls: client didn't provide a certificate"}`
const silent = (): string => hostAnswer([])
const rejected = (): string => hostAnswer([], [line()])
const back = (): string => hostAnswer([connection('node1', 40_001)], [line()])

/** All members were started at second 50. */
const members = (current: readonly string[]) =>
  allMembers.map((name) => ({ name, startedMs: 50_000, isHealthy: true, isOutdated: !current.includes(name) }))

function setUp(reading: ClientReading, answers: (() => string)[], current: string[] = []) {
  skipSleeps()
  const run = vi.fn<ReturnType<typeof answering>>(answering(answers))
  const session = sampleSession({ connections: new Map([connectedTo('node1', run)]) })
  const step = { session, reading, disruption: { what: 'the members will change client-cert-auth', fix: [] } }
  const check = watchRestarts(step, members(current), { isOperation: false })
  const after = async (...restarted: string[]): Promise<unknown> =>
    check?.(members([...current, ...restarted])).catch((error: unknown) => error)
  return { run, after, check }
}

test.each([
  ['is rejected', connected, [rejected]],
  ['is rejected after its backoff', connected, [silent, silent, silent, rejected]],
  ['was named in an attempt that was undone', { ...noted, rejections: rejectedAt(40).rejections }, [rejected]],
])('pauses for a client that %s', async (_, before, answers) => {
  const { after } = setUp(before, answers)
  const error = await after('node1')
  expect(error).toMatchObject({
    code: 'client-rejected',
    exitCode: 4,
    message: expect.stringMatching(`before the restart of node2, node3.*${app}`) as string,
    next: [expect.stringContaining('same command again'), expect.stringContaining('undo the edit')],
  })
  expect(await after('node1')).toBe(error)
})

test.each([
  ['a client that stays away', connected, [silent]],
  ['a monitor beside a client that returns', connected, [rejected, rejected, back]],
  ['a caller that was rejected all along', rejectedAt(60), [rejected]],
  ['a monitor from before the last restart', rejectedAt(40), [rejected]],
  ['a stranger', connected, [() => hostAnswer([], [line('10.0.0.77')])]],
])('does not pause for %s', async (_, before, answers) => {
  expect(await setUp(before, answers).after('node1')).toBeUndefined()
})

test.each([
  ['without clients', readingAt(100), [], ['node1']],
  ['before the first restart', connected, [], []],
  ['after the last restart', connected, [], allMembers],
  ['in the run after a pause', noted, ['node2'], ['node1']],
])('reads no host %s', async (_, before, current, restarted) => {
  const { run, after } = setUp(before, [rejected], current)
  expect(await after(...restarted)).toBeUndefined()
  expect(run).not.toHaveBeenCalled()
})

test.each([
  ['another client', { address: '10.0.0.77', at: new Date(0).toISOString() }],
  ['this client, days ago', { address: app, at: '1969-12-01T00:00:00Z' }],
])('pauses although an earlier run has named %s', async (_, note) => {
  const before = readingAt(100, {
    connections: [...connections, { ...connection('node3'), address: note.address }],
    lost: [note],
  })
  expect(await setUp(before, [rejected], ['node2']).after('node1')).toMatchObject({ code: 'client-rejected' })
})

test('an unhealthy member only postpones the check', async () => {
  const { check, after } = setUp(connected, [rejected])
  await check?.(members(['node1']).map((each) => ({ ...each, isHealthy: each.name !== 'node3' })))
  expect(await after('node1')).toMatchObject({ code: 'client-rejected' })
})

test('waits only once for an idle client', async () => {
  const { run, after } = setUp(connected, [silent])
  await after('node1')
  run.mockClear()
  await after('node1', 'node2')
  expect(run).toHaveBeenCalledOnce()
})
