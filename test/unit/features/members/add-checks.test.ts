import { describe, expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import { joinProgress, checkNewMember } from '#features/members/add.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedFile, ObservedHost, ReachedHost, ObservedState } from '#observe/state.ts'
import { coded } from '../../../facts.ts'
import { errorsOf } from '../../errors-of.ts'
import { cluster, etcd, host, memberEntries, stopped } from '../../observe/samples.ts'

const of = withNodes(5)
const at = layoutOf(of)
const three = memberEntries(of).slice(0, 3)

function withNodes(size: number, parts: Record<string, unknown> = {}): Cluster {
  const names = Array.from({ length: size }, (_, index) => index + 1)
  return cluster({ nodes: Object.fromEntries(names.map((n) => [`node${n}`, { address: `10.0.0.${n}` }])), ...parts })
}

/** Three members are healthy, and the hosts of node4 and node5 are empty. `members` is etcd's list. */
function observed(members: MemberEntry[] = three, others: Record<string, ObservedHost> = {}): ObservedState {
  const bare = (name: string): ReachedHost => ({ ...stopped(of, name), formed: undefined, dataEntries: [] })
  return {
    hosts: new Map(
      of.nodes.map(({ name }, index) => {
        const on = index < 3 ? host(of, name, { etcd: etcd(of, name, { members }) }) : bare(name)
        return [name, others[name] ?? on] as const
      }),
    ),
  }
}

function entry(parts: Partial<MemberEntry>): MemberEntry {
  return { id: 'd4', name: 'node4', peerUrls: ['http://10.0.0.4:2380'], clientUrls: [], isLearner: true, ...parts }
}

const errors = (from: ObservedState, inventory: Cluster = of) => errorsOf(checkNewMember(inventory, 'node4', from))

const words = (from: ObservedState, inventory: Cluster = of): string[][] =>
  errors(from, inventory).map(({ message, answered = '', next, exitCode }) => {
    expect(exitCode).toBe(3)
    return [message, answered, ...next]
  })

test('a new node can join three healthy members', () => {
  expect(words(observed())).toEqual([])
  expect(joinProgress(of, 'node4', observed())).toBe('absent')
})

describe('resumes an interrupted add whose operation record is lost', () => {
  test.each<[string, Partial<MemberEntry>, 'joining' | 'joined']>([
    ['a member that never started, so that etcd has only its peer URL', { name: '' }, 'joining'],
    ['a learner that was not promoted', {}, 'joining'],
    ['etcd 3.3: a voter that never started', { name: '', isLearner: false }, 'joining'],
    ['a voter', { isLearner: false }, 'joined'],
  ])('%s', (_, parts, expected) => {
    const from = observed([...three, entry(parts)])
    expect(words(from)).toEqual([])
    expect(joinProgress(of, 'node4', from)).toBe(expected)
  })
})

test('refuses while a member is at a loopback address, and names the command that moves it', () => {
  const nodes = { node1: { address: '127.0.0.1', ssh: { host: '10.0.0.1' } }, node4: { address: '10.0.0.4' } }
  const single = cluster({ nodes })
  const members = memberEntries(single).filter(({ name }) => name === 'node1')
  const node1 = host(single, 'node1', {
    etcd: etcd(single, 'node1', { members }),
    addresses: [{ address: '10.0.0.1', device: 'eth0' }],
  })
  const node4 = { ...stopped(single, 'node4'), formed: undefined, dataEntries: [] }
  expect(errors({ hosts: new Map(Object.entries({ node1, node4 })) }, single)).toMatchObject([
    {
      ...coded('member-at-loopback', 'node1', '127.0.0.1', 'node4'),
      exitCode: 3,
      answered: undefined,
      next: ['etcd-deploy change-ip node1 10.0.0.1'],
    },
  ])
})

describe('refuses, and says what to do instead', () => {
  test('finishes another learner first, which etcd may know only by its peer URL', () => {
    for (const name of ['node5', '']) {
      const [said] = words(observed([...three, entry({ id: 'e5', name, peerUrls: ['http://10.0.0.5:2380'] })]))
      expect(said?.[0]).toMatch(/node5 is still a learner/)
      expect(said).toContain('finish it: etcd-deploy member add node5')
    }
  })

  test('suggests to remove a learner that is not in the inventory', () => {
    const [said] = words(observed([...three, entry({ id: 'f6', name: 'old', peerUrls: ['http://10.0.0.9:2380'] })]))
    expect(said?.slice(2)).toEqual(['or remove it: etcd-deploy member remove old'])
  })

  test('accepts a second learner if max-learners allows it', () => {
    const more = withNodes(5, { settings: { 'max-learners': 2 } })
    expect(
      words(observed([...three, entry({ id: 'e5', name: 'node5', peerUrls: ['http://10.0.0.5:2380'] })]), more),
    ).toEqual([])
  })

  test('a member with another name has its address', () => {
    const [said] = words(observed([...three, entry({ name: 'former', isLearner: false })]))
    expect(said?.[0]).toBe('etcd knows this member as former, the inventory calls it node4')
  })

  test('a member at another address has its name', () => {
    const [error] = errors(observed([...three, entry({ isLearner: false, peerUrls: ['http://10.0.0.44:2380'] })]))
    expect(error).toMatchObject({ ...coded('address-differs', 'node4', 'http://10.0.0.44:2380'), exitCode: 3 })
    expect(error?.next).toContain('or, if the previous host is lost: etcd-deploy member replace node4')
  })

  test('one of three members is down and must be removed or replaced first', () => {
    const [said] = words(observed(three, { node3: stopped(of, 'node3') }))
    expect(said?.[1]).toBe('a cluster of 4 must have 3 healthy, 2 are (not healthy: node3)')
    expect(said).toContain('if node3 is dead: etcd-deploy member replace node3, or etcd-deploy member remove node3')
  })

  test('no member answers', () => {
    const down = Object.fromEntries(['node1', 'node2', 'node3'].map((name) => [name, stopped(of, name)]))
    expect(words(observed(three, down))).toHaveLength(1)
  })
})

describe('data on the host of the new member', () => {
  const folder: ObservedFile = { type: 'directory', mode: 0o700, owner: 'etcd', group: 'etcd', size: 1, modifiedS: 0 }
  const text = (owner: string): ObservedFile => ({
    ...folder,
    type: 'file',
    text: `# Managed by etcd-deploy for cluster ${owner}; x\nETCD_DATA_DIR=/var/lib/etcd\n`,
  })
  const withFiles = (files: Record<string, ObservedFile>, parts: Partial<ReachedHost> = {}): ObservedState => {
    const all = { ['/var/lib/etcd/member']: folder, ...files }
    return observed(three, {
      node4: { ...stopped(of, 'node4'), formed: undefined, files: new Map(Object.entries(all)), ...parts },
    })
  }

  test('refuses data that may belong to another cluster', () => {
    const [said] = words(withFiles({}))
    expect(errors(withFiles({}))[0]).toMatchObject(coded('foreign-data', 'prod'))
    // That etcd may only be stopped, so nobody must move or delete its data.
    expect(said?.join()).not.toMatch(/mv |rm |move/)
    expect(words(withFiles({ [at.env]: text('other') }))).toHaveLength(1)
  })

  test('accepts data of a removed member of this cluster', () => {
    expect(words(withFiles({ [at.env]: text('prod') }))).toEqual([])
    expect(words(withFiles({ [at.unit]: text('prod') }))).toEqual([])
    const formed = { cluster: 'prod', clusterId: 'cc', token: 't', formedAt: '' }
    expect(words(withFiles({}, { formed }))).toEqual([])
  })
})
