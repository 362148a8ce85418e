import { Ajv } from 'ajv'
import { expect, test } from 'vitest'

import { inventorySchema } from '../../../packaging/json-schemas.ts'
import { minimal, withNode } from '../../unit/inventory/samples.ts'

test('the schema accepts valid inventories, and refuses unknown keys and wrong types', () => {
  const check = new Ajv({ allowUnionTypes: true }).compile(inventorySchema() as object)
  const accepts = (inventory: unknown): boolean => check(JSON.parse(JSON.stringify(inventory)))
  const settings = { 'quota-backend-bytes': '8GiB' }
  expect(accepts({ $schema: 'any', ...minimal({ settings, tls: { mode: 'off' } }) })).toBe(true)
  expect(accepts(minimal({ ssh: { user: 'deploy', sudo: { password: { env: 'SUDO' } } } }))).toBe(true)
  expect(accepts({ cluster: 'prod' })).toBe(false)
  expect(accepts(withNode({ adress: '10.0.0.2' }))).toBe(false)
  expect(accepts(minimal({ settings: { 'quota-backend-byte': 1 } }))).toBe(false)
  expect(accepts(minimal({ tls: { mode: 'none' } }))).toBe(false)
})
