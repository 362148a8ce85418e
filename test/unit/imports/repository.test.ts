import { join } from 'node:path'

import { expect, test } from 'vitest'

import { readImports } from '../../imports/read.ts'
import { violations } from '../../imports/violations.ts'

test('the program and the playbooks follow the rules in test/imports/rules.ts', () => {
  const imports = readImports(join(import.meta.dirname, '../../..'))
  expect(imports.map(({ file }) => file)).toEqual(
    expect.arrayContaining(['src/features/cluster/up.ts', 'playbooks/up.ts', 'docs/examples/chrony.ts']),
  )
  expect(violations(imports)).toEqual([])
})
