import { describe, expect, test } from 'vitest'

import { rejectionsOf } from '#pki/checks/verify-leaf.ts'
import { encodeDer, sequence } from '#pki/encoding/der.ts'
import { keyPem } from '#pki/keys.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { algorithm, craftCa, nameOf, text } from '../crafted.ts'
import { leafRequest, sampleCa } from '../samples.ts'
import { verdictCases } from '../verdict-cases.ts'

// test/integration/certificates/verdicts.test.ts asks etcd for the same verdicts.
test.each(verdictCases)('%s is %s', (_, verdict, make) => {
  const [leaf, ...authorities] = make().map(({ certificate }) => certificate)
  expect(rejectionsOf({ ...leaf!, usages: ['clientAuth'] }, authorities).length === 0).toBe(verdict === 'good')
})

test.each([
  ['a PrintableString', nameOf(text(0x13, 'My CA'))],
  ['a TeletexString', nameOf(text(0x14, 'M\xfcller'))],
  ['a BMPString', nameOf(text(0x1e, '\0a\x04\x16'))],
  ['a NumericString', nameOf(text(0x12, '12'))],
  ['a UTF8String with a byte order mark', nameOf(encodeDer(0x0c, Buffer.from('\ufeffCA')))],
  [
    'two unsorted attributes in one set',
    sequence(encodeDer(0x31, ...['b', 'a'].map((cn) => algorithm('2.5.4.3', text(0x0c, cn))))),
  ],
])('the certificates of a CA whose name has %s repeat its bytes', async (_, name) => {
  const { certificate, key } = craftCa({ name })
  const leaf = await makeLeaf({ certificate, key: keyPem(key) }, leafRequest())
  expect(rejectionsOf(leaf.certificate, [certificate])).toEqual([])
})

describe('a chain', () => {
  test('is rejected if a CA allows no CA below it', async () => {
    // CAs of etcd-deploy sign no other CAs.
    const [root, issuer] = [await sampleCa(1), await sampleCa(2)]
    const { certificate } = await makeLeaf(issuer, leafRequest())
    const reasons = rejectionsOf(certificate, [issuer.certificate, root.certificate]).map(({ reason }) => reason)
    expect(reasons).toEqual([
      expect.stringMatching(/is not signed by/),
      expect.stringMatching(/allows 0 CAs below it, but there are 1/),
    ])
  })
})
