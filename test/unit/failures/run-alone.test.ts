import { expect, test } from 'vitest'

import { runAlone } from '../../failures/run-alone.ts'

const file = 'test/integration/cluster/up.test.ts'
const env = { LAB: undefined, RELEASE: undefined, SEED: undefined }

test('names are quoted for the shell and match as regular expressions', () => {
  const name = "it doesn't start (3.5)"
  expect(runAlone({ file, name, isTest: true, env })).toBe(
    String.raw`npx vitest run --project integration ${file} -t '^it doesn'\''t start \(3\.5\)$'`,
  )
})

test('a whole file needs no name, and variables come first', () => {
  expect(runAlone({ file, name: '', isTest: false, env: { LAB: '2', RELEASE: '', SEED: '7' } })).toBe(
    `LAB=2 SEED=7 npx vitest run --project integration ${file}`,
  )
})
