import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { inventorySchema, jsonSchemas } from './json-schemas.ts'

/** From the declarations that tsc has just written: they import a third of what the sources do. */
const schemas = {
  ...jsonSchemas('dist/src/cli/json-output.d.ts'),
  'inventory-file': inventorySchema('dist/src/inventory/define.d.ts'),
}
const folder = join(import.meta.dirname, '../dist/schemas')
mkdirSync(folder, { recursive: true })
for (const [name, schema] of Object.entries(schemas))
  writeFileSync(join(folder, `${name}.json`), `${JSON.stringify(schema, undefined, 2)}\n`)
