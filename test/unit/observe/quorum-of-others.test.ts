import { expect, test } from 'vitest'

import { othersHaveQuorum } from '#observe/quorum-of-others.ts'
import { cluster, reading, stopped } from './samples.ts'

test('the others have no quorum without a member that the quorum needs', () => {
  const of = cluster()
  const { observed } = reading({ node3: stopped(of, 'node3') })
  expect(['node1', 'node3'].map((name) => othersHaveQuorum(of, name, observed))).toEqual([false, true])
})
