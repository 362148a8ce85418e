import { expect, test } from 'vitest'

import type { DesiredMember } from '#desired/state.ts'
import { turnDelay } from '#steps/start-delay.ts'
import { cluster, host, stopped } from '../observe/samples.ts'

const three = cluster()

/** The delays of the members that are stopped, with a database of this size. */
function delays(names: readonly string[], megabytes: number, gates = 'InitialCorruptCheck=true'): string[] {
  const stateOf = (name: string) =>
    names.includes(name) ? { ...stopped(three, name), storedBytes: megabytes * 1e6 } : host(three, name)
  const observed = { hosts: new Map(three.nodes.map(({ name }) => [name, stateOf(name)])) }
  const environment: DesiredMember['environment'] = { ETCD_FEATURE_GATES: gates }
  return three.nodes
    .filter(({ name }) => names.includes(name))
    .map((node) => turnDelay({ node, environment } as DesiredMember, observed).trim())
}

test('stopped members start in turns that grow with their data', () => {
  expect(delays(['node1', 'node2', 'node3'], 0)).toEqual(['', 'sleep 0.5', 'sleep 1.0'])
  expect(delays(['node2', 'node3'], 100)).toEqual(['', 'sleep 3.0'])
  expect(delays(['node3'], 100)).toEqual([''])
})

test('they start at once if turns would take longer than the wait, or the check at start is off', () => {
  expect(delays(['node1', 'node2'], 1000)).toEqual(['', ''])
  expect(delays(['node1', 'node2'], 0, 'InitialCorruptCheck=false')).toEqual(['', ''])
})
