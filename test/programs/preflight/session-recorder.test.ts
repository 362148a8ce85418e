import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdtempSync, realpathSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { describe, expect, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { recorderProblems } from '#preflight/system.ts'
import { interpreters } from '../../unit/host/local-shell.ts'
import { cluster } from '../../unit/observe/samples.ts'

const observeRecorder = shellFile(import.meta.url, '../../../src/observe/probe/recorder.sh')

describe.skipIf(process.platform !== 'linux').each(interpreters)(
  'the parent processes of a script in %s',
  (interpreter) => {
    test.each([
      ['tlog-rec-session', 'tlog\n'],
      ['script', 'script\n'],
      ['sshd', ''],
    ])('are searched for a recorder: %s', (program, found) => {
      const above = join(mkdtempSync(join(tmpdir(), 'recorder-')), program)
      copyFileSync(realpathSync('/bin/sh'), above)
      // The final colon keeps the parent shell running.
      const command = `${interpreter} -euc "$1"; :`
      expect(execFileSync(above, ['-c', command, 'sh', observeRecorder]).toString()).toBe(found)
    })
  },
)

test('warns about a recorder of the session', () => {
  const [node] = cluster().nodes
  if (node === undefined) throw new Error('no node')
  expect(recorderProblems(node, { recorder: undefined })).toEqual([])
  expect(recorderProblems(node, { recorder: 'script' })).toMatchObject([
    { warning: true, error: { message: expect.stringContaining('script records the SSH sessions') } },
  ])
})
