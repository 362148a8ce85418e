import { expect, test } from 'vitest'

import { answeringFlags } from '#session/dialog.ts'
import { type ChangeOptions } from '#session/options.ts'

test.each<[ChangeOptions, string[]]>([
  [{}, []],
  // --yes allows neither a loss of quorum nor an unknown host key.
  [{ yes: true }, ['--yes']],
  [{ allowDowntime: true }, ['--allow-downtime']],
  [{ acceptNewHostKeys: true }, ['--accept-new-host-keys']],
  [
    { yes: true, allowDowntime: true, acceptNewHostKeys: true },
    ['--yes', '--allow-downtime', '--accept-new-host-keys'],
  ],
])('%j answers only the questions of %j', (options, flags) => {
  expect([...answeringFlags(options)]).toEqual(flags)
})
