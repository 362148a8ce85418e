import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { putPrograms, runHere, temporaryFolder } from '../../../unit/steps/local-script.ts'

const text = shellFile(import.meta.url, '../../../../src/features/journal/save-now.sh')

test.each([
  ['a later host gets its turn back', '20', 0, /--on-active=20s .* start --no-block journal.service/],
  ['the first host keeps its time', '0', 0, /^$/],
  ['a stopped timer causes no run', '20', 3, /^$/],
])('after a run on all hosts, %s', async (_, turnS, timerCode, expected) => {
  const folder = await temporaryFolder(onTestFinished)
  const planned = join(folder, 'planned')
  writeFileSync(planned, '')
  await putPrograms(folder, {
    systemctl: `[ "$1" != is-active ] || exit ${timerCode}`,
    'systemd-run': `echo "$*" >${planned}`,
  })
  expect(await runHere({ text, args: ['journal.service', turnS, '/backups', '60'] }, folder)).toMatchObject({
    code: 0,
    stdout: '',
  })
  expect(readFileSync(planned, 'utf8')).toMatch(expected)
})
