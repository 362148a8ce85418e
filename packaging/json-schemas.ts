import { join } from 'node:path'

import { createGenerator, type Definition } from 'ts-json-schema-generator'

import type { JsonOutput } from '#cli/json-output.ts'

/** A JSON Schema for each key of `JsonOutput`. Objects may have other keys too, as new ones may come at any time. */
export function jsonSchemas(types = 'src/cli/json-output.ts'): Record<keyof JsonOutput, Definition> {
  const generator = createGenerator({
    path: join(import.meta.dirname, '..', types),
    tsconfig: join(import.meta.dirname, '../tsconfig.json'),
    // tsc does it, in a tenth of the time.
    skipTypeCheck: true,
    topRef: false,
    additionalProperties: true,
  })
  const { $schema = '', properties = {}, definitions = {} } = generator.createSchema('JsonOutput')
  const schemas = Object.entries(properties).map(([name, schema]) => [
    name,
    { $schema, ...(schema as Definition), definitions: neededBy(schema, definitions) },
  ])
  return Object.fromEntries(schemas) as Record<keyof JsonOutput, Definition>
}

/** The JSON Schema for an inventory.json. Its keys are those of `defineInventory`, and no others. */
export function inventorySchema(types = 'src/inventory/define.ts'): Definition {
  const schema = createGenerator({
    path: join(import.meta.dirname, '..', types),
    tsconfig: join(import.meta.dirname, '../tsconfig.json'),
    skipTypeCheck: true,
    topRef: false,
  }).createSchema('Inventory')
  return { ...schema, properties: { $schema: { type: 'string' }, ...schema.properties } }
}

type Definitions = NonNullable<Definition['definitions']>

function neededBy(schema: Definitions[string] | undefined, all: Definitions, needed: Definitions = {}): Definitions {
  for (const [, name = ''] of JSON.stringify(schema).matchAll(/"#\/definitions\/([^"]+)"/g)) {
    const definition = all[name]
    if (definition === undefined || name in needed) continue
    needed[name] = definition
    neededBy(definition, all, needed)
  }
  return needed
}
