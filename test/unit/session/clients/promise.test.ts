import { expect, test, vi } from 'vitest'

import { refusedError } from '#base/errors.ts'
import type { RunEvent } from '#engine/events.ts'
import type { Host } from '#host/host.ts'
import { reportClients } from '#session/clients/after.ts'
import { reportClientsAfterFailure } from '#session/clients/at-end.ts'
import { confirmDisruption, mayDisruptClients } from '#session/clients/before.ts'
import type { Disruption } from '#session/clients/disruption.ts'
import { skipSleeps } from '../../../clock.ts'
import { app, connection, hostAnswer } from '../../observe/clients/sample-clients.ts'
import { connectedTo, sampleSession } from '../sample-session.ts'

// A step that can cut off a connected client says so beforehand, and checks afterwards that the client is back.

const cut: Disruption = { what: 'the members will close http', fix: ['use https'] }
const connected = (): string => hostAnswer([connection()])
const rejected = (): string =>
  hostAnswer(
    [],
    [
      `log ${Date.now() / 1000 + 1} node1 etcd[7]: {"level":"warn","msg":"rejected connection","remote-addr":"${app}:1","error":"tls: first record does not look like a TLS handshake"}`,
    ],
  )

function setUp(confirm: () => Promise<boolean> = () => Promise.resolve(true)) {
  skipSleeps()
  const host = { answer: connected, written: [] as string[] }
  const run: Host['run'] = async ([script]) => {
    for (const { content } of script?.files ?? [])
      if (content.kind === 'bytes') host.written.push(Buffer.from(content.bytes).toString())
    return { blocks: [{ code: 0, stdout: await Promise.resolve().then(host.answer) }], stderr: '', durationMs: 1 }
  }
  const warnings: string[] = []
  const emit = (event: RunEvent): void => {
    if (event.type === 'warning') warnings.push(`${event.code}${event.message.includes(app) ? ` ${app}` : ''}`)
  }
  const ask = { confirm: vi.fn<() => Promise<boolean>>(confirm) }
  return {
    session: sampleSession({ connections: new Map([connectedTo('node1', run)]), emit, ask }),
    host,
    warnings,
    ask,
  }
}

test.each([
  ['back', connected, [], 0],
  ['rejected', rejected, [`client-rejected ${app}`], 4],
  ['silent', () => hostAnswer([]), [`client-missing ${app}`], 0],
])('names a client before the step, and reports that it is %s', async (_, answer, after, code) => {
  const { session, host, warnings } = setUp()
  await confirmDisruption(session, cut)
  host.answer = answer
  expect(await reportClients(session.watched)).toBe(code)
  expect(warnings).toEqual([`client-at-risk ${app}`, ...after])
  expect(host.written).toEqual(after.map(() => expect.stringContaining(app) as string))
})

test('an intended rejection is named, and is no failure', async () => {
  const { session, host, warnings } = setUp()
  await confirmDisruption(session, { ...cut, intends: 'no-tls' })
  host.answer = rejected
  expect(await reportClients(session.watched)).toBe(0)
  expect(warnings).toContain(`client-rejected ${app}`)
})

test('a no on the terminal stops the command', async () => {
  const { session } = setUp(() => Promise.resolve(false))
  await expect(confirmDisruption(session, cut)).rejects.toMatchObject({ code: 'not-confirmed' })
})

test('only warns without a terminal', async () => {
  const { session } = setUp(() => Promise.reject(refusedError({ code: 'input-needed', message: 'no terminal' })))
  expect(await mayDisruptClients(session, cut)).toBe(true)
})

test.each([{ continue: true }, { pause: false }] as const)('only warns with %j', async (options) => {
  const { session, warnings, ask } = setUp()
  expect(await mayDisruptClients(session, cut, options)).toBe(true)
  expect(warnings).toHaveLength(1)
  expect(ask.confirm).not.toHaveBeenCalled()
})

test.each(['before', 'after'])('a probe that fails %s the step blocks nothing, and is reported', async (when) => {
  const { session, host, warnings } = setUp()
  const fail = (): never => {
    throw new Error('the connection was lost')
  }
  if (when === 'before') host.answer = fail
  await confirmDisruption(session, cut)
  host.answer = fail
  expect(await reportClients(session.watched)).toBe(0)
  expect(warnings.at(-1)).toBe('clients-unknown')
})

test('a job that the step could not hit may end', async () => {
  const { session, host, warnings } = setUp()
  await confirmDisruption(session, { ...cut, affects: () => false })
  host.answer = () => hostAnswer([])
  expect([await reportClients(session.watched), warnings, host.written]).toEqual([0, [], []])
})

test('a command that fails after its step still names and notes the client that it has cut off', async () => {
  const { session, host, warnings } = setUp()
  await confirmDisruption(session, cut)
  host.answer = rejected
  await reportClientsAfterFailure(new Error('the last check'), session.watched)
  expect(warnings.at(-1)).toBe(`client-rejected ${app}`)
  expect(host.written).toEqual([expect.stringContaining(app)])
})
