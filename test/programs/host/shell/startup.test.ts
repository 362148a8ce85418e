import { expect, it } from 'vitest'

import { runBlocks } from '#host/shell/run.ts'
import { localShell, runOptions } from '../../../unit/host/local-shell.ts'
import { recordingSudo } from '../../../unit/host/recording-sudo.ts'

it('a startup file that reads the input is named', async () => {
  const shell = localShell({ profile: 'read -r answer', sudo: recordingSudo('sh') })
  await expect(runBlocks(shell, [{ text: 'true' }], runOptions({ timeoutMs: 1500 }))).rejects.toMatchObject({
    message: expect.stringContaining('could not run our script'),
  })
})
