import { expect, test } from 'vitest'

import { isTextOf, operationText, parseOperation } from '#engine/operation.ts'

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

const withVersion = (version: number): string => stored.replace('{\n', `{\n  "version": ${version},\n`)

test('a record of the first release is read with its suspended operation, and written with a version', () => {
  const record = parseOperation(stored)
  expect(record?.suspended).toMatchObject({ name: 'rotate-certs --ca', args: { from: 1 } })
  expect(record && operationText(record)).toBe(withVersion(1))
  expect(parseOperation(withVersion(1))).toEqual(record)
})

test("a host's text is compared after its migration", () => {
  const record = parseOperation(stored) ?? expect.fail()
  const texts = [stored, withVersion(1), withVersion(2), stored.replace('"from": 1', '"from": 2'), '', 'null']
  expect(texts.map((text) => isTextOf(record, text))).toEqual([true, true, false, false, false, false])
})

test('a record of a newer version is refused, whatever its fields are', () => {
  for (const text of [withVersion(2), '{"version":2}'])
    expect(() => parseOperation(text, 'prod.operation.json')).toThrow(
      expect.objectContaining({ exitCode: 3, message: 'prod.operation.json was written by a newer etcd-deploy' }),
    )
})
