import { expect, test } from 'vitest'

import { reasonsToPauseAfterReload } from '#session/clients/harm.ts'
import { skipSleeps } from '../../../clock.ts'
import { answering, app, connection, hostAnswer } from '../../observe/clients/sample-clients.ts'
import { cluster } from '../../observe/samples.ts'
import { connectedTo, sampleSession } from '../sample-session.ts'

const operation = '2026-01-01T00:00:00.000Z'
const notes = `notes ${JSON.stringify({ pauses: [{ operation, change: 'ca', connections: [connection().id] }], lost: [] })}`
const old = (): string => hostAnswer([connection()], [notes])
const renewed = (): string => hostAnswer([connection('node1', 1)], [notes])
const rejected = (error: string) => (): string =>
  hostAnswer(
    [],
    [-9, -6, -3, 1].map(
      (seconds) =>
        `log ${(Date.now() / 1000 + seconds).toFixed(3)} {"level":"warn","msg":"rejected connection","remote-addr":"${app}:1","error":"${error}"}`,
    ),
  )
const distrusting = rejected('remote error: tls: bad certificate')
const elsewhere = '192.0.2.1'

// oxfmt-ignore
test.each([
  ['a client that keeps its connection', 'vault',   app,       [old], 'have not reconnected'],
  ['a client with a second address',     'vault',   elsewhere, [old], 'have not reconnected'],
  ['a client that restarts slowly',      'vault',   app,       [old, old, renewed], undefined],
  ['a client that needs no reload',      'patroni', app,       [old], undefined],
  ['the same with a second address',     'patroni', elsewhere, [old], undefined],
  ['a rejected client',                  'patroni', app,       [distrusting], 'cannot connect'],
  ['a rejected stranger',                'vault',   elsewhere, [distrusting], undefined],
  ['a monitor beside a client',          'vault',   app,       [rejected("tls: client didn't provide a certificate")], undefined],
])('decides on a pause for %s', async (_, name, to, answers, reason) => {
  skipSleeps()
  const session = sampleSession({
    cluster: cluster({ tls: { clients: { [name]: { cn: name, deliver: { to: [to], directory: '/etc/app' } } } } }),
    connections: new Map([connectedTo('node1', answering(answers))]),
  })
  expect(await reasonsToPauseAfterReload(session, operation)).toEqual(reason === undefined ? [] : [expect.stringContaining(reason)])
})
