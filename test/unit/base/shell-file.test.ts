import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

import { expect, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'

test('includes sourced files, and removes the comments at the top', () => {
  const folder = mkdtempSync(join(tmpdir(), 'shell-file-'))
  const importer = pathToFileURL(join(folder, 'any.ts')).href
  writeFileSync(
    join(folder, 'one.sh'),
    '# What it does.\n#\n\n# shellcheck disable=SC2086\necho $1\n  . ./two.sh\n# stays\n',
  )
  writeFileSync(join(folder, 'two.sh'), '# Dollars are no patterns.\necho "$&" "$$"\n')
  expect(shellFile(importer, './one.sh')).toBe('\necho $1\n  echo "$&" "$$"\n# stays\n')
})
