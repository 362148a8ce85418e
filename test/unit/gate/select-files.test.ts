import { expect, test } from 'vitest'

import { mockingModules, needingLinux } from '../../select-files.ts'

test('other systems leave out the tests of the scripts for hosts, and keep those of the controller', () => {
  const files = needingLinux()
  for (const left of ['host/shell/run', 'etcd/log-in', 'session/wrong-host-key'])
    expect(files).toContain(`test/programs/${left}.test.ts`)
  for (const kept of ['pki/store', 'host/openssh/options', 'inventory/load', 'packaging/bundle'])
    expect(files).not.toContain(`test/programs/${kept}.test.ts`)
})

test('only the files that replace modules are isolated', () => {
  expect(mockingModules()).toContain('test/unit/base/own-user.test.ts')
  expect(mockingModules()).not.toContain('test/unit/base/quote.test.ts')
})
