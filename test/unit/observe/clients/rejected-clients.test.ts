import { expect, test } from 'vitest'

import { rejectedClients } from '#observe/clients/rejected-clients.ts'
import { app, attempts, readingAt } from './sample-clients.ts'

test.each([
  ["status, which asks for a lost member from another member's host", [8, 9], { fromHost: 'node2' }, []],
  ['a client on that host', [7, 8, 9], { fromHost: 'node2' }, [app]],
  ['a client on another machine', [8, 9], {}, [app]],
])('rejected handshakes of %s', (_, seconds, origin, expected) => {
  const rejections = attempts('distrusts-member', seconds).map((each) => ({ ...each, ...origin }))
  expect(rejectedClients(readingAt(10, { rejections }), new Set()).map(({ address }) => address)).toEqual(expected)
})
