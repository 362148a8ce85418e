import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { runBlocks } from '#host/shell/run.ts'
import { interpreters, localShell, runOptions } from '../../../unit/host/local-shell.ts'
import { temporaryFolder } from '../../../unit/steps/local-script.ts'

test.each(interpreters)('under %s, the growth of a file is reported beside the output', async (interpreter) => {
  const file = join(await temporaryFolder(onTestFinished), 'db')
  const text = `truncate -s 5 "$1"; report_growth 20000000 "$1"; truncate -s 1005 "$1"; printf a
    until [ -e "$1.seen" ]; do sleep 0.1; done; end_report; echo b`
  const reports: number[][] = []
  const onProgress = (done: number, total: number): void => {
    reports.push([done, total])
    writeFileSync(`${file}.seen`, '')
  }
  const result = await runBlocks(localShell({ interpreter }), [{ text, args: [file] }], runOptions({ onProgress }))
  expect(result).toMatchObject({ blocks: [{ code: 0, stdout: 'ab\n' }], stderr: '' })
  expect(reports[0]).toEqual([1000, 20_000_000])
})
