import { expectTypeOf, test } from 'vitest'
import type { z } from 'zod'
import { defineInventory } from '../../../src/index.ts'
import type { Inventory } from '../../../src/index.ts'
import type { schema } from '../../../src/inventory/schema.ts'

test('the schema and the public type accept the same inventories', () => {
  expectTypeOf<z.input<typeof schema>>().toEqualTypeOf<Inventory>()
  expectTypeOf<z.output<typeof schema>>().toEqualTypeOf<Inventory>()
})

test('the compiler rejects the same mistakes as the loader', () => {
  const rest = { cluster: 'a', version: '3.6.17', nodes: {} }
  // @ts-expect-error a mistyped key
  defineInventory({ ...rest, nodes: { node1: { adress: '10.0.0.1' } } })
  // @ts-expect-error a literal secret
  defineInventory({ ...rest, ssh: { password: 'geheim' } })
  // @ts-expect-error a flag that etcd-deploy sets
  defineInventory({ ...rest, settings: { 'data-dir': '/data' } })
  // @ts-expect-error an invalid unit
  defineInventory({ ...rest, settings: { 'quota-backend-bytes': '8 gigs' } })
  // @ts-expect-error concurrency applies to all nodes
  defineInventory({ ...rest, nodes: { node1: { address: '10.0.0.1', ssh: { concurrency: 3 } } } })
})
