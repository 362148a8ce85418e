import { expect, test } from 'vitest'

import { adoptJson, reportLines } from '#features/adoption/report.ts'
import { found, survey } from './samples.ts'

test.each([
  ['s1', '  s1 (10.0.0.1): etcd'],
  ['default', '  default (10.0.0.1, node1 in the inventory): etcd'],
])('the member %s is introduced with all names that the report uses for it', (name, line) => {
  const member = found(1)
  const all = survey({ ...member, entry: { ...member.entry, name } })
  expect(reportLines(all, adoptJson(all, [], 'inventory.ts'))[1]).toContain(line)
})
