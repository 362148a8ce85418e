import { expect, test } from 'vitest'

import { withoutNode } from '#inventory/without-node.ts'
import type { ObservedState } from '#observe/state.ts'
import { memberText, unlistedAdvice, unlistedMembers } from '#preflight/members/unlisted.ts'
import { cluster, etcd, host, memberEntries, stopped } from '../../observe/samples.ts'

const of = cluster()
const hosts = new Map([['node1', host(of, 'node1')]])

test('finds members that only etcd has, each with its entry for the inventory', () => {
  expect(unlistedMembers(of, { hosts })).toEqual([])
  const lacking = withoutNode(of, 'node3')
  const [member, ...more] = unlistedMembers(lacking, { hosts })
  expect(more).toEqual([])
  const address = of.nodes[2]?.peer.address
  expect(member && memberText(member)).toBe(`node3 (${address}:2380)`)
  expect(member && unlistedAdvice(lacking, { hosts }, member)).toEqual([
    `add it to nodes in ${of.file}: node3: { address: '${address}' }`,
  ])
})

test('uses the ID of a member that has never started, because it has no name', () => {
  const [entry] = memberEntries(of)
  const unstarted = { ...entry!, name: '', clientUrls: [], peerUrls: ['https://[fd00::9]:2480'] }
  expect(unlistedAdvice(of, { hosts }, unstarted).join()).toContain("a1: { address: 'fd00::9', peer: { port: 2480 } }")
})

test('never advises to add a member with the name of an existing node', () => {
  const namesake = { ...memberEntries(of)[2]!, id: 'd4', peerUrls: ['http://10.9.9.3:2380'] }
  const node1 = host(of, 'node1', { etcd: etcd(of, 'node1', { members: [...memberEntries(of), namesake] }) })
  const observed = (node3: ReturnType<typeof host>): ObservedState => ({
    hosts: new Map([
      ['node1', node1],
      ['node3', node3],
    ]),
  })
  const removal = 'if node3 (10.9.9.3:2380) is dead: etcd-deploy member remove d4'
  const serving = host(of, 'node3', { etcd: etcd(of, 'node3', { members: undefined }) })
  expect(unlistedMembers(of, observed(serving))).toEqual([namesake])
  expect(unlistedAdvice(of, observed(serving), namesake)).toEqual([removal])
  expect(unlistedAdvice(of, observed(stopped(of, 'node3')), namesake)).toEqual([
    `if node3 (10.9.9.3:2380) has replaced the node3 of the inventory: correct the address of node3 in ${of.file}`,
    removal,
  ])
})
