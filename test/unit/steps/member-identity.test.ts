import * as fc from 'fast-check'
import { expect, test } from 'vitest'

import { mayTakeDown, quorumOf } from '#etcd/quorum.ts'
import { memberOfNode, voters } from '#observe/members.ts'
import { reached } from '#observe/state.ts'
import { testSeed } from '../../instruments/seeded.ts'
import { entriesOf, idOf, inventoryOf, observed, worlds, type World } from './identity-worlds.ts'

const seed = testSeed() | 0

const serving = ({ hosts }: World): number => hosts.filter(({ state }) => state === 'serves').length

test('the quorum check never counts a process twice, even with a wrong inventory', async () => {
  await fc.assert(
    fc.property(worlds, (world) => {
      const healthy = voters(inventoryOf(world), observed(world)).filter(({ health }) => health === 'healthy')
      expect(new Set(healthy.map(({ name }) => name)).size).toBe(healthy.length)
      expect(healthy.length).toBeLessThanOrEqual(serving(world))
    }),
    { numRuns: 1000, seed },
  )
})

test('the quorum check always leaves a healthy majority, even with a wrong inventory', async () => {
  await fc.assert(
    fc.property(worlds, (world) => {
      if (!world.isListed || serving(world) < quorumOf(world.hosts.length)) return
      const [of, state] = [inventoryOf(world), observed(world)]
      for (const { name, ssh } of world.nodes) {
        if (reached(state, name) === undefined || mayTakeDown(name, voters(of, state)).kind === 'refused') continue
        const isSpent = world.hosts[ssh]?.state === 'serves'
        expect(serving(world) - (isSpent ? 1 : 0)).toBeGreaterThanOrEqual(quorumOf(world.hosts.length))
      }
    }),
    { numRuns: 1000, seed },
  )
})

test('two nodes never match the same member, even with a wrong inventory', async () => {
  await fc.assert(
    fc.property(worlds, (world) => {
      const [of, state] = [inventoryOf(world), observed(world)]
      const found = world.nodes.flatMap(({ name }) => memberOfNode(of, name, state) ?? [])
      expect(new Set(found.map(({ id }) => id)).size).toBe(found.length)
      for (const { name, at, ssh } of world.nodes) {
        const member = memberOfNode(of, name, state)
        if (member === undefined) continue
        const reports = reached(state, name)?.etcd?.status?.memberId
        if (reports !== undefined) expect(reports).toBe(member.id)
        // The member must have the name of the node, or its address. If members for both exist, they must be the same.
        const named = entriesOf(world).filter((each) => each.name === name)
        const isNamed = named.length === 0 || named.some(({ id }) => id === member.id)
        expect(isNamed || (member.id === idOf(at) && member.id === idOf(ssh))).toBe(true)
      }
    }),
    { numRuns: 1000, seed },
  )
})
