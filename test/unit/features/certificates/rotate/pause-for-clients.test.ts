import { expect, test } from 'vitest'

import { reasonsToPause } from '#features/certificates/rotate/pause-for-clients.ts'
import { minimal, resolved } from '../../../inventory/samples.ts'

const deliver = { to: ['db1'], directory: '/etc/app' }
const clients = { app: { cn: 'app', deliver: { ...deliver, reloadWith: ['true'] } }, job: { cn: 'job', deliver } }

test.each<[string, object, string[]]>([
  ['mutual', {}, []],
  ['mutual', { isDelivered: false }, ['a delivery has failed']],
  [
    'mutual',
    { clients: ['app', 'job', 'issued'] },
    ['job yourself, as it has no reloadWith', 'issued yourself, as it has no deliver'],
  ],
  ['mutual', { isForeign: true }, ['outgoing CA']],
  ['server', {}, ['clients without a certificate']],
])('with tls.mode %s and %j, the reasons to pause are %j', (mode, facts, reasons) => {
  const known = { clients: ['app'], isForeign: false, isDelivered: true, ...facts }
  expect(reasonsToPause(resolved(minimal({ tls: { mode, clients } })), known)).toEqual(
    reasons.map((text) => expect.stringContaining(text)),
  )
})
