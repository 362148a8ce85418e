import * as fc from 'fast-check'
import { expect, test } from 'vitest'

import { encodeProtobuf } from '#etcd/kv/protobuf.ts'
import { keyFromText, keyText, valueText } from '#features/keys/key-text.ts'
import { kubernetesObject } from '#features/keys/kubernetes/label.ts'
import { storedObject } from '#features/keys/kubernetes/stored.ts'
import { selectionOf } from '#features/keys/selection.ts'

const tricky = fc.constantFrom('\\', 'x', '41', ' ', '\n', '\x1b', '\u009b', '\u202e', 'ä', '\ufeff', '\u00a0')
const bytes = fc
  .oneof(
    fc.uint8Array(),
    fc.array(tricky).map((parts) => parts.join('')),
  )
  .map((each) => Buffer.from(each))

test('the text of any key or value has no control characters, and names the same bytes', async () => {
  await fc.assert(
    fc.property(bytes, (key) => {
      expect(keyText(key)).not.toMatch(/\p{C}|^ | $/u)
      expect(valueText(key).replaceAll(/[\n\t]/g, '')).not.toMatch(/\p{C}/u)
      expect([keyFromText(keyText(key)), keyFromText(valueText(key))]).toEqual([key, key])
    }),
    { numRuns: 500 },
  )
})

test('readable keys stay as they are', () => {
  expect(keyText(Buffer.from(String.raw`/städte/a b\c`))).toBe(String.raw`/städte/a b\c`)
})

test('a suggested command does not take the prefix for an option', () => {
  expect(selectionOf('-a $b', { exact: true }).args).toEqual([String.raw`\x2da $b`, '--exact'])
})

test.each(['', '.*', 'a/b', 'Shop', 'a'.repeat(64)])('%j is no namespace', (namespace) => {
  expect(() => selectionOf('', { namespace })).toThrow(expect.objectContaining({ exitCode: 2 }))
})

const text = (value: string): Buffer => Buffer.from(value)
// oxfmt-ignore
const builtIn = (deletion?: [[number, number]]): Buffer =>
  Buffer.concat([text('k8s\0'), encodeProtobuf([[1, [[1, text('v1')], [2, text('ConfigMap')]]], [2, [[1, [[1, text('a')], [3, text('shop')], [9, deletion]]]]]])])

test.each([
  ['/other/prefix/a', builtIn(), 'ConfigMap shop a'],
  ['/registry/x.io/bars/a', text('{"apiVersion":"x.io/v1","kind":"Bar","metadata":{"name":"a"}}'), 'Bar null a'],
  ['/registry/secrets/shop/a', text('k8s:enc:aescbc:v1:key:…'), 'secrets shop a'],
  ['/registry/services/specs/shop/a', undefined, 'services shop a'],
  ['/registry/minions/a.b', text('k8s\0\xff'), 'nodes null a.b'],
  ['/apisix/routes/7', text('{"kind":"route"}'), undefined],
])('%s names its object', (key, value, expected) => {
  const found = kubernetesObject(text(key), value)
  expect(found && `${found.kind} ${found.namespace} ${found.name}`).toBe(expected)
})

test('an object whose deletion has begun is recognised', () => {
  const custom = text(
    '{"apiVersion":"v1","kind":"Bar","metadata":{"name":"a","deletionTimestamp":"2026-01-01T00:00:00Z"}}',
  )
  expect(
    [builtIn(), builtIn([[1, 1_700_000_000]]), custom].map((value) => storedObject(value)?.markedMs !== undefined),
  ).toEqual([false, true, true])
})
