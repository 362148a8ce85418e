import { join } from 'node:path'

import { readImports } from './read.ts'
import { violations } from './violations.ts'

const problems = violations(readImports(join(import.meta.dirname, '../..')))
for (const line of problems) console.log(line)
if (problems.length > 0) console.log('test/imports/rules.ts lists what each directory may import.')
process.exitCode = problems.length === 0 ? 0 : 1
