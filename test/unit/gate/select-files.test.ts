import { expect, test } from 'vitest'

import { mockingModules, needingLinux, needingOpenssl } from '../../select-files.ts'

test('other systems leave out the tests of the scripts for hosts, and keep those of the controller', () => {
  const files = needingLinux()
  for (const left of ['host/shell/run', 'etcd/log-in', 'session/wrong-host-key'])
    expect(files).toContain(`test/programs/${left}.test.ts`)
  for (const kept of ['pki/store', 'host/openssh/options', 'inventory/load', 'packaging/bundle'])
    expect(files).not.toContain(`test/programs/${kept}.test.ts`)
})

test('a machine without OpenSSL 3 leaves out the tests that call it, also through a helper', () => {
  const files = needingOpenssl()
  for (const left of ['pki/leaf', 'pki/foreign/key', 'desired/signed-certificates'])
    expect(files).toContain(`test/programs/${left}.test.ts`)
  expect(files).not.toContain('test/programs/inventory/load.test.ts')
})

test('only the files that replace modules are isolated', () => {
  expect(mockingModules()).toContain('test/unit/base/own-user.test.ts')
  expect(mockingModules()).not.toContain('test/unit/base/quote.test.ts')
})
