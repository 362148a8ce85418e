import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test } from 'vitest'

const root = join(import.meta.dirname, '../../../src')

/** Each of these types has its name in a published JSON Schema, so neither can be renamed. */
const publishedNamesakes = { Jump: ['features/past/keys/timeline.ts', 'inventory/define.ts'] }

/** A re-export declares nothing. The formatter puts every declaration at the start of a line. */
function exportedNames(source: string): string[] {
  const declaration = /^export (?:abstract |async |declare )*(?:function\*?|const|let|class|interface|type) ([\w$]+)/gm
  return [...new Set([...source.matchAll(declaration)].map(([, name = '']) => name))]
}

/** A feature has the name of its directory, and often that of its main command. Only all.ts imports it. */
function isFeature(file: string, name: string): boolean {
  return file === `features/${name}/feature.ts`
}

test('no two exported things in src share a name', () => {
  const exports = readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .map((path) => path.replaceAll('\\', '/'))
    .toSorted()
    .flatMap((file) => exportedNames(readFileSync(join(root, file), 'utf8')).map((name) => ({ file, name })))
    .filter(({ file, name }) => !isFeature(file, name))

  const namesakes = [...Map.groupBy(exports, ({ name }) => name)]
    .filter(([, declarations]) => declarations.length > 1)
    .map(([name, declarations]) => [name, declarations.map(({ file }) => file)])

  expect(Object.fromEntries(namesakes)).toEqual(publishedNamesakes)
})
