import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { commitNow, machineLines } from '../gate/where-run.ts'
import { run } from '../lab/process.ts'
import { newestRelease } from '../lab/releases/prepare.ts'
import { pageText } from './page-text.ts'
import type { Outcome } from './run-trials.ts'

const root = join(import.meta.dirname, '../..')
const page = 'docs/faults.md'

export async function writePage(outcomes: readonly Outcome[]): Promise<void> {
  const about = [
    `etcd-deploy at commit \`${await commitNow()}\``,
    `etcd ${(await newestRelease()).version}`,
    ...(await machineLines()),
  ]
  writeFileSync(join(root, page), pageText(outcomes, about))
  await run(join(root, 'node_modules/.bin/oxfmt'), [page], { cwd: root })
  console.log(`Written to ${page}`)
}
