import { expect, test } from 'vitest'

import type { PkiStore } from '#pki/store.ts'
import { leftOutMembers } from '#preflight/members/left-out.ts'
import { cluster, etcd, host } from '../../observe/samples.ts'

const of = cluster()
const store = { records: { formed: { members: of.nodes } } } as unknown as PkiStore
const edited = { ...of, nodes: of.nodes.slice(0, 2) }
const waiting = etcd(of, 'node1', { healthy: false, members: undefined }, { leader: undefined })
const observed = { hosts: new Map([['node1', host(of, 'node1', { etcd: waiting })]]) }

test('names the member for which the others wait, although the inventory no longer has it', () => {
  const [problem] = leftOutMembers(edited, store, observed)
  expect(problem).toMatchObject({ warning: true, error: { host: 'node3' } })
  expect(problem?.error.next.join()).toContain('recover --gone node3')
  expect(leftOutMembers(of, store, observed)).toEqual([])
})

test('is silent if the others serve: the member may have been removed', () => {
  expect(leftOutMembers(edited, store, { hosts: new Map([['node1', host(of, 'node1')]]) })).toEqual([])
})
