import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { ownVersion } from '#base/own-version.ts'
import { program } from '#cli/program.ts'
import { referenceOf } from './commands.ts'
import { manPagesOf } from './man.ts'

const folder = join(import.meta.dirname, '../../dist/man/man1')
rmSync(folder, { recursive: true, force: true })
mkdirSync(folder, { recursive: true })
for (const [file, text] of manPagesOf(referenceOf(program('', () => {})), ownVersion()))
  writeFileSync(join(folder, file), text)
