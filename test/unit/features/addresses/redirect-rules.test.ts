import * as fc from 'fast-check'
import { expect, test } from 'vitest'

import { translationNames } from '#features/addresses/redirect-rules.ts'
import { cluster } from '../../observe/samples.ts'

const of = cluster()
const named = (name: string) => translationNames({ service: { ...of.service, name } })
const service = fc.stringMatching(/^[A-Za-z0-9][A-Za-z0-9_.@-]{0,80}$/)

test('iptables, nft and the kernel accept the names for every service name', async () => {
  await fc.assert(
    fc.property(service, (name) => {
      const { chain, table, label } = named(name)
      expect(chain.length).toBeLessThanOrEqual(28)
      expect(table).toMatch(/^[a-z][A-Za-z0-9_]*$/)
      expect(label).toMatch(/^lo:.{1,12}$/)
    }),
  )
})

test('two clusters on one host have different names for their redirects', async () => {
  await fc.assert(
    fc.property(service, service, (a, b) => {
      fc.pre(a !== b)
      const [first, second] = [named(a), named(b)]
      for (const key of ['chain', 'table', 'label'] as const) expect(first[key]).not.toBe(second[key])
    }),
  )
})
