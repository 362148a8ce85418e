import { expect, test } from 'vitest'

import { narrowed } from '#inventory/find-node.ts'
import { minimal, resolved } from './samples.ts'

test.each(['', 'node1,'])('--on %j has an empty name', (on) => {
  expect(() => narrowed(resolved(minimal()), on)).toThrow('--on: the name of a node is empty')
})
