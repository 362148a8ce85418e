import { expect, test } from 'vitest'

import { operationText, parseOperation } from '#engine/operation.ts'

/** A record in the format of the first release: a member is removed while a CA rotation is suspended. */
const stored = `{
  "name": "member remove",
  "args": {
    "node": "node3"
  },
  "finish": "etcd-deploy member remove node3",
  "since": "2026-12-01T10:00:00.000Z",
  "controller": "ana@laptop",
  "told": [],
  "beneath": {
    "name": "rotate-certs --ca",
    "args": {
      "from": 1
    },
    "finish": "etcd-deploy rotate-certs --ca --continue",
    "since": "2026-11-01T10:00:00.000Z",
    "controller": "ana@laptop",
    "told": [
      "members trust the old and the new CA"
    ]
  }
}
`

test('a record of the first release is read with its suspended operation, and written in the same format', () => {
  const record = parseOperation(stored)
  expect(record?.suspended).toMatchObject({ name: 'rotate-certs --ca', args: { from: 1 } })
  expect(record && operationText(record)).toBe(stored)
})
