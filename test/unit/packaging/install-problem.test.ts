import { expect, test } from 'vitest'

import { installProblem } from '../../../packaging/install-problem.mjs'

test.for(['8.17.0', '22.19.0', '24.18.1', '25.9.0'])('Node %s is refused', (version) => {
  expect(installProblem('linux', version)).toContain(`26 or newer, but this is ${version}`)
})

test.for(['26.0.0', '27.1.0'])('Node %s is accepted', (version) => {
  expect(installProblem('darwin', version)).toBeUndefined()
})

test('Windows is sent to WSL 2', () => {
  expect(installProblem('win32', '26.0.0')).toContain('WSL 2')
})
