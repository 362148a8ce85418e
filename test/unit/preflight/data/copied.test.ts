import { expect, test } from 'vitest'

import { checkCopiedData } from '#preflight/data/copied.ts'
import { coded } from '../../../facts.ts'
import { cluster, host, stopped } from '../../observe/samples.ts'

const of = cluster()
const observed = (memberId: string) => ({
  hosts: new Map([
    ['node1', host(of, 'node1')],
    ['node2', host(of, 'node2')],
    ['node3', { ...stopped(of, 'node3'), logIds: { clusterId: 'cc', memberId } }],
  ]),
})

test('a host with the data of another member must be replaced', () => {
  const [problem] = checkCopiedData(of, observed('a1'))
  expect(problem?.error).toMatchObject({ ...coded('data-copied', 'node3', 'node1'), host: 'node3', exitCode: 3 })
  expect(problem?.error.next).toEqual([expect.stringMatching(/member replace node3$/)])
})

test('its own data, and data of a member that no longer exists, are no copy', () => {
  expect(checkCopiedData(of, observed('c3'))).toEqual([])
  expect(checkCopiedData(of, observed('ff'))).toEqual([])
})

test('members whose hosts have exchanged their addresses have their own data', () => {
  const [first, second, third] = of.nodes
  const exchanged = { ...of, nodes: [first!, { ...second!, peer: third!.peer }, { ...third!, peer: second!.peer }] }
  const down = (name: string, memberId: string) => ({ ...stopped(of, name), logIds: { clusterId: 'cc', memberId } })
  const hosts = new Map([
    ['node1', host(of, 'node1')],
    ['node2', down('node2', 'b2')],
    ['node3', down('node3', 'c3')],
  ])
  expect(checkCopiedData(exchanged, { hosts })).toEqual([])
})
