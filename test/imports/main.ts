import { join } from 'node:path'

import { readImports } from './read.ts'
import { violations } from './violations.ts'

const found = violations(readImports(join(import.meta.dirname, '../..')))
for (const line of found) console.log(line)
if (found.length > 0) console.log('test/imports/rules.ts lists what each directory may import.')
process.exitCode = found.length === 0 ? 0 : 1
