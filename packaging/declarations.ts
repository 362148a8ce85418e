import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'

for (const file of globSync('dist/src/**/*.d.ts'))
  writeFileSync(file, withOptionalNodeTypes(withRelativeImports(readFileSync(file, 'utf8'), file)))

/** Imports such as `#base/errors.ts` lead to src/, which is not installed. */
function withRelativeImports(text: string, file: string): string {
  return text.replaceAll(
    /(?<=['"])#([\w/.-]+\.ts)(?=['"])/g,
    (_, path: string) => `./${relative(dirname(file), join('dist/src', path))}`,
  )
}

/**
 * The npm package has no dependencies, and an inventory needs no type of Node.js. So these types are `any` without
 * `@types/node`, instead of errors.
 */
function withOptionalNodeTypes(text: string): string {
  return text.replaceAll(/^(?!\s*\/?\*)(?=.*(?:\bBuffer\b|\bNodeJS\.|['"]node:))/gm, '// @ts-ignore\n')
}
