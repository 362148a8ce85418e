import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { program } from '#cli/program.ts'
import { referenceOf } from './commands.ts'
import { markdownOf } from './markdown.ts'

writeFileSync(join(import.meta.dirname, '../../docs/commands.md'), markdownOf(referenceOf(program('', () => {}))))
