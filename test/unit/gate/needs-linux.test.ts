import { expect, test } from 'vitest'

import { needingLinux, others } from '../../needs-linux.ts'

test('other systems leave out the tests of the scripts for hosts, and keep those of the controller', () => {
  const files = needingLinux()
  expect(files).toEqual(expect.arrayContaining([...others, 'test/unit/host/shell/run.test.ts']))
  for (const kept of ['pki/store', 'host/openssh/options', 'inventory/load', 'packaging/bundle'])
    expect(files).not.toContain(`test/unit/${kept}.test.ts`)
})
