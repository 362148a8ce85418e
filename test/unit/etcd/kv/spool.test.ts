import { tmpdir } from 'node:os'

import * as fc from 'fast-check'
import { expect, test } from 'vitest'

import { prefixRange } from '#etcd/kv/model.ts'
import { withSpools } from '#features/past/keys/spools.ts'

test('a spool has the last value of each key, and the earlier ones of traced keys without a lease', async () => {
  const change = fc.record({
    name: fc.constantFrom('a', 'traced/a', 'traced/b'),
    // The sizes lie around those of the buffers. Without one, the key is deleted.
    sizeBytes: fc.constantFrom(undefined, 0, 1, 700, 100_000, 300_000),
    lease: fc.constantFrom(0n, 0n, 7n),
  })
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 20 }), (changes) =>
      withSpools(tmpdir(), async (newSpool) => {
        const spool = newSpool(prefixRange(Buffer.from('traced/')))
        const present = new Map<string, Version>()
        const earlier = new Map<string, Version[]>()
        for (const [modRevision, { name, sizeBytes, lease }] of changes.entries()) {
          const [key, replaced] = [Buffer.from(name), present.get(name)]
          if (name !== 'a' && replaced?.hasLease === false) earlier.getOrInsert(name, []).push(replaced)
          if (sizeBytes === undefined) void [spool.delete(key), present.delete(name)]
          else {
            const value = Buffer.alloc(sizeBytes, `${modRevision} ${name}`)
            spool.put({ key, value, modRevision, lease })
            present.set(name, { value: value.toString(), modRevision, hasLease: lease !== 0n })
          }
          const versions = spool.versions(key).map((each) => ({
            value: spool.value(each).toString(),
            modRevision: each.modRevision,
            hasLease: each.hasLease,
          }))
          expect(versions).toEqual([earlier.get(name) ?? [], present.get(name) ?? []].flat())
        }
        const names = spool.entries().map(([id]) => spool.ids.key(id).toString())
        expect([spool.size, new Set(names)]).toEqual([present.size, new Set(present.keys())])
      }),
    ),
    { numRuns: 30 },
  )
})

interface Version {
  value: string
  modRevision: number
  hasLease: boolean
}
