import { execFileSync } from 'node:child_process'
import { symlinkSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { journalInFiles } from '#features/journal/api.ts'
import { temporaryFolder } from '../../unit/steps/local-script.ts'

test('a copy that is a pipe, a device or too large is named, and not read', async () => {
  const folder = await temporaryFolder(onTestFinished)
  const [pipe = '', device = '', large = ''] = ['pipe', 'device', 'large'].map((node) =>
    join(folder, `test-a-open-a-${node}.journal.gz`),
  )
  execFileSync('mkfifo', [pipe])
  symlinkSync('/dev/zero', device)
  writeFileSync(large, '')
  truncateSync(large, 2 ** 31)
  const causes: string[] = []
  const journal = await journalInFiles([pipe, device, large], 'a', (_, cause) => causes.push(cause))
  expect(causes.toSorted()).toEqual(['it is no regular file', 'it is no regular file', 'it is too large'])
  expect(journal.segments).toEqual([])
})
