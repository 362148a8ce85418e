import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedFile } from '#observe/state.ts'
import { membershipProblems } from '#preflight/members/membership.ts'
import { coded } from '../../../facts.ts'
import { desiredState } from '../../desired/samples.ts'
import { errorsOf } from '../../errors-of.ts'
import { cluster, etcd, host, memberEntries, stopped } from '../../observe/samples.ts'

const of = cluster()
const unwanted = 'or, if the member is no longer needed: etcd-deploy member remove'

/** The inventory of `of` with other nodes. */
function problems(inventory: Cluster, members: MemberEntry[] = memberEntries(of), version = '3.6.18') {
  const hosts = new Map(
    of.nodes.map(({ name }) => [name, host(of, name, { etcd: etcd(of, name, { members }, { version }) })]),
  )
  return errorsOf(membershipProblems(inventory, { hosts }))
}

function inventory(nodes: Record<string, unknown>, parts: Record<string, unknown> = {}): Cluster {
  const three = { node1: { address: '10.0.0.1' }, node2: { address: '10.0.0.2' }, node3: { address: '10.0.0.3' } }
  const desired = Object.fromEntries(Object.entries({ ...three, ...nodes }).filter(([, node]) => node !== undefined))
  return cluster({ ...parts, nodes: desired })
}

test('reports nothing if the members match the inventory', () => {
  expect(problems(of)).toEqual([])
})

test.each<[string, Cluster, string]>([
  [
    'an address that was changed by hand',
    inventory({ node2: { address: '10.0.0.9' } }),
    'etcd-deploy change-ip node2 10.0.0.9',
  ],
  [
    'another peer port',
    inventory({ node2: { address: '10.0.0.2', peer: { port: 12_380 } } }),
    'etcd-deploy change-ip node2 --peer-port 12380',
  ],
  ['an IPv6 address', inventory({ node2: { address: 'fd00::9' } }), 'etcd-deploy change-ip node2 fd00::9'],
  ['an additional node', inventory({ node4: { address: '10.0.0.4' } }), 'etcd-deploy member add node4'],
  ['a missing node', inventory({ node3: undefined }), `${unwanted} node3`],
  ['TLS for a cluster without it', inventory({}, { tls: { mode: 'mutual' } }), 'etcd-deploy tls enable'],
])('%s is refused, with the command to run', (_, desired, line) => {
  const found = problems(desired)
  expect(found.length).toBeGreaterThan(0)
  for (const error of found) expect(error.exitCode).toBe(3)
  expect(found.flatMap(({ next }) => next)).toContain(line)
})

test.each<[string, unknown, string]>([
  ['the address alone', { address: '10.0.0.9' }, 'etcd-deploy change-ip node2 10.0.0.9'],
  ['a port too', { address: '10.0.0.9', peer: { port: 1 } }, 'etcd-deploy change-ip node2 10.0.0.9 --peer-port 1'],
  ["the clients' port too", { address: '10.0.0.9', client: { port: 1 } }, 'etcd-deploy change-ip'],
  [
    'another address for peers',
    { address: '10.0.0.2', peer: { address: '10.1.0.2' } },
    'etcd-deploy change-ip node2 --peer 10.1.0.2',
  ],
  ['two addresses', { peer: { address: '10.1.0.2' }, client: { address: '10.0.0.9' } }, 'etcd-deploy change-ip'],
])('the command for a manual edit contains the whole change, or uses the inventory: %s', (_, node2, line) => {
  const bare = new Map(of.nodes.map(({ name }) => [name, host(of, name)]))
  const { members } = desiredState(of, { hosts: bare }, { kind: 'formed', token: 't', clusterId: 'cc' })
  const content = members.get('node2')?.env.content
  const text = content?.kind === 'bytes' ? Buffer.from(content.bytes).toString() : expect.fail()
  const env: ObservedFile = { type: 'file', mode: 0o640, owner: 'root', group: 'etcd', size: 1, modifiedS: 0, text }
  const hosts = new Map(bare).set('node2', host(of, 'node2', { files: new Map([[layoutOf(of).env, env]]) }))
  expect(errorsOf(membershipProblems(inventory({ node2 }), { hosts })).map(({ next }) => next[0])).toEqual([line])
})

test('the dead member is removed before the new one is added', () => {
  const found = problems(inventory({ node3: undefined, node4: { address: '10.0.0.4' } }))
  expect(found.map(({ next }) => next.at(-1))).toEqual([`${unwanted} node3`, 'etcd-deploy member add node4'])
})

test('the removal of a member without a name uses its ID', () => {
  const stray = { id: 'd4', name: '', peerUrls: ['http://10.0.0.9:2380'], clientUrls: [], isLearner: true }
  const found = problems(of, [...memberEntries(of), stray])
  expect(found.map(({ next }) => next[1])).toEqual([`${unwanted} d4`])
})

test('a member that has never started has no name, and is identified by its peer URL', () => {
  const members = memberEntries(of).map((member) =>
    member.name === 'node3' ? { ...member, name: '', clientUrls: [] } : member,
  )
  expect(problems(of, members)).toEqual([])
})

test('shows the command that resumes an interrupted add, except in a run that adds or removes another member', () => {
  const members = memberEntries(of).map((member) => ({ ...member, isLearner: member.name === 'node3' }))
  const [error, ...more] = problems(of, members)
  expect(more).toEqual([])
  expect(error).toMatchObject({ host: 'node3', exitCode: 3 })
  expect(error?.next[0]).toBe('etcd-deploy member add node3')
  const hosts = new Map([['node1', host(of, 'node1', { etcd: etcd(of, 'node1', { members }) })]])
  expect(membershipProblems(of, { hosts }, { joins: 'node4' })).toEqual([])
  expect(membershipProblems(of, { hosts }, { leaves: { name: 'node2', id: 'b2' } })).toEqual([])
})

test('another version is refused on each host that runs it', () => {
  const found = problems(of, memberEntries(of), '3.5.30')
  expect(found.map((error) => error.host)).toEqual(['node1', 'node2', 'node3'])
  for (const { exitCode } of found) expect(exitCode).toBe(3)
  expect(found[0]).toMatchObject(coded('version-differs', '3.5.30', of.version))
  expect(found[0]?.next.join()).toMatch(/etcd-deploy upgrade/)
})

test('uses the version of the installed binaries if no member runs', () => {
  const at = layoutOf(of)
  const folder: ObservedFile = { type: 'directory', mode: 0o700, owner: 'etcd', group: 'etcd', size: 1, modifiedS: 0 }
  const files = new Map<string, ObservedFile>([
    [at.binarySums, { ...folder, type: 'file', text: '# etcd 3.5.30\n' }],
    ['/var/lib/etcd/member', folder],
  ])
  const hosts = new Map([['node1', host(of, 'node1', { etcd: undefined, process: undefined, files })]])
  expect(errorsOf(membershipProblems(of, { hosts }))).toMatchObject([coded('version-differs', '3.5.30', of.version)])
})

test.each<[string, unknown, string]>([
  ['another address', { address: '10.0.0.9' }, 'etcd-deploy change-ip node2 10.0.0.9'],
  ['another port', { address: '10.0.0.2', peer: { port: 1 } }, 'etcd-deploy change-ip node2 --peer-port 1'],
])('%s is refused without quorum too, because of the settings on the hosts', (_, node2, line) => {
  const bare = { hosts: new Map(of.nodes.map(({ name }) => [name, stopped(of, name)] as const)) }
  const { members } = desiredState(of, bare, { kind: 'formed', token: 't', clusterId: 'cc' })
  const resting = {
    hosts: new Map(
      of.nodes.map(({ name }) => {
        const text = Buffer.from((members.get(name)!.env.content as { bytes: Uint8Array }).bytes).toString()
        const env: ObservedFile = {
          type: 'file',
          mode: 0o640,
          owner: 'root',
          group: 'etcd',
          size: 0,
          modifiedS: 0,
          text,
        }
        return [name, { ...stopped(of, name), files: new Map([[layoutOf(of).env, env]]) }] as const
      }),
    ),
  }
  expect(membershipProblems(of, resting)).toEqual([])
  const found = errorsOf(membershipProblems(inventory({ node2 }), resting))
  expect(found.map(({ host, exitCode, next }) => [host, exitCode, next[0]])).toEqual([['node2', 3, line]])
})

test('suggests replacing the member if the new address belongs to an empty host', () => {
  const bare = { ...stopped(of, 'node3'), formed: undefined, dataEntries: [] }
  const hosts = new Map([
    ...of.nodes.slice(0, 2).map(({ name }) => [name, host(of, name)] as const),
    ['node3', bare] as const,
  ])
  const [error] = errorsOf(membershipProblems(inventory({ node3: { address: '10.0.0.4' } }), { hosts }))
  expect(error?.message).toMatch(/the inventory says http:\/\/10\.0\.0\.4:2380, where node3 has no data$/)
  expect(error?.next[1]).toBe('or, if the previous host is lost: etcd-deploy member replace node3')
})

test('a renamed node can also be rebuilt under its new name, but only if the others have quorum', () => {
  const renamed = inventory({ node3: undefined, third: { address: '10.0.0.3' } })
  const next = (second = host(of, 'node2')) => {
    const hosts = new Map(Object.entries({ node1: host(of, 'node1'), node2: second, third: host(of, 'node3') }))
    return errorsOf(membershipProblems(renamed, { hosts })).flatMap((error) => error.next)
  }
  const back = 'rename it to node3 in the inventory'
  expect(next()).toEqual([back, 'or rebuild the member under its new name: etcd-deploy member replace third'])
  expect(next(stopped(of, 'node2'))).toEqual([back])
})
