import { expect, onTestFinished, test } from 'vitest'

import { noAnswer } from '#binaries/download-errors.ts'
import { unreachableError } from '#host/ssh-config/reach.ts'

test.each([
  ['darwin', 'EHOSTUNREACH', true],
  ['darwin', 'ECONNREFUSED', false],
  ['linux', 'EHOSTUNREACH', false],
])('on %s, %s of SSH or of a download names the permission "Local Network": %s', (platform, code, isNamed) => {
  const real = process.platform
  Object.defineProperty(process, 'platform', { value: platform })
  onTestFinished(() => void Object.defineProperty(process, 'platform', { value: real }))
  const cause = Object.assign(new Error(code), { code })
  const errors = [
    unreachableError('node1', '10.0.0.1', 22, cause),
    noAnswer({ url: 'http://10.0.0.9/SHA256SUMS' }, cause),
  ]
  expect(errors.map(({ next }) => next.join().includes('Local Network'))).toEqual([isNamed, isNamed])
})
