import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'

// Imports such as `#base/errors.ts` lead to src/, which is not installed. So the declarations get relative paths.
for (const file of globSync('dist/src/**/*.d.ts')) {
  const text = readFileSync(file, 'utf8').replaceAll(
    /(?<=['"])#([\w/.-]+\.ts)(?=['"])/g,
    (_, path: string) => `./${relative(dirname(file), join('dist/src', path))}`,
  )
  writeFileSync(file, text)
}
