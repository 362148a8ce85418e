import { describe, expect, test } from 'vitest'

import { DeployError, HostSilent } from '#base/errors.ts'
import { mayBeLost } from '#observe/member-state.ts'
import type { ObservedHost, ObservedState } from '#observe/state.ts'
import { unreachableHostAdvice } from '#preflight/lost-host.ts'
import { away, cluster, etcd, host, memberEntries, stopped } from '../observe/samples.ts'

const of = cluster()
const members = memberEntries(of)
const refused: ObservedHost = {
  kind: 'unreachable',
  error: new DeployError({ host: 'node3', message: 'login failed' }),
}
/** 10.0.0.3:2380 in the format of /proc/net/tcp. */
const toNode3 = '0100000A:9C40 0300000A:094C 01'

/** node1 serves, and has these connections to its peers. */
function observed(others: Record<string, ObservedHost>, peerConnections: string[] = []): ObservedState {
  const node1 = host(of, 'node1', { etcd: etcd(of, 'node1', { members, peerConnections }) })
  return { hosts: new Map<string, ObservedHost>([['node1', node1], ...Object.entries(others)]) }
}

const node2 = host(of, 'node2', { etcd: etcd(of, 'node2', { members }) })

test('a host may be lost if neither it nor its member answers', () => {
  expect(mayBeLost(of, 'node3', observed({ node2, node3: away }))).toBe(true)
  expect(mayBeLost(of, 'node3', observed({ node2, node3: away }, [toNode3]))).toBe(false)
  expect(mayBeLost(of, 'node3', observed({ node2, node3: refused }))).toBe(false)
  expect(mayBeLost(of, 'node2', observed({ node2, node3: away }))).toBe(false)
})

test.each(['127.0.0.1', 'localhost'])('a host behind a forwarded port at %s may be lost if it refuses', (host) => {
  const error = new DeployError({ code: 'ssh-refused', host: 'node3', message: 'the connection was refused' })
  const node3: ObservedHost = { kind: 'unreachable', error }
  const forwarded = { ...of, nodes: of.nodes.map((node) => ({ ...node, ssh: { ...node.ssh, host } })) }
  expect(mayBeLost(of, 'node3', observed({ node2, node3 }))).toBe(false)
  expect(mayBeLost(forwarded, 'node3', observed({ node2, node3 }))).toBe(true)
  expect(mayBeLost(forwarded, 'node3', observed({ node2, node3 }, [toNode3]))).toBe(false)
  expect(mayBeLost(forwarded, 'node3', { hosts: new Map([['node3', node3]]) })).toBe(false)
})

describe('advice that gives up a member or the cluster', () => {
  test.each<[string, ObservedState, string]>([
    ['replaces or removes the member of a lost host', observed({ node2, node3: away }), 'member replace node3'],
    [
      'gives up a cluster without quorum',
      {
        hosts: new Map([
          ['node1', refused],
          ['node2', away],
          ['node3', away],
        ]),
      },
      'recover',
    ],
    [
      'changes addresses if no host answers',
      {
        hosts: new Map([
          ['node1', away],
          ['node2', away],
          ['node3', away],
        ]),
      },
      'change-ip',
    ],
  ])('%s', (_, state, command) => {
    expect(unreachableHostAdvice(of, 'node3', state).join('\n')).toContain(`etcd-deploy ${command}`)
  })

  test.each<[string, ObservedState]>([
    ['one host refuses the login', observed({ node2, node3: refused })],
    ['two hosts refuse the login', observed({ node2: refused, node3: refused })],
    ['all hosts refuse the login', { hosts: new Map(['node1', 'node2', 'node3'].map((name) => [name, refused])) }],
    ['another member is connected to the host', observed({ node2, node3: away }, [toNode3])],
  ])('is not given if %s', (_, state) => {
    expect(unreachableHostAdvice(of, 'node3', state)).toEqual([])
  })
})

test('a silent host behind a jump host counts like any other', async () => {
  const { forwardingRefusal } = await import('#host/ssh2/forward.ts')
  const error = (text: string) => forwardingRefusal(new Error(text), '10.0.0.3', 22, 'bastion')
  expect(error('(SSH) Channel open failure: No route to host')).toBeInstanceOf(HostSilent)
  expect(error('(SSH) Channel open failure: Connection refused')).not.toBeInstanceOf(HostSilent)
})

test('if the quorum is lost with two hosts, the commands lead to a new cluster with the data of the member that is left', () => {
  const status = { leader: undefined }
  const alone = host(of, 'node1', { etcd: etcd(of, 'node1', { healthy: false, members: undefined }, status) })
  const state = {
    hosts: new Map<string, ObservedHost>([
      ['node1', alone],
      ['node2', away],
      ['node3', away],
    ]),
  }
  expect(unreachableHostAdvice(of, 'node3', state)).toEqual([expect.stringMatching(/etcd-deploy recover$/)])
})

test('a learner does not count among the members that are left', () => {
  const left = (name: string, isLearner: boolean) =>
    host(of, name, { etcd: etcd(of, name, { healthy: false, members: undefined }, { isLearner }) })
  const hosts = new Map(Object.entries({ node1: left('node1', false), node2: left('node2', true), node3: away }))
  expect(unreachableHostAdvice(of, 'node3', { hosts })).toEqual([
    expect.stringMatching(/^if node3 cannot .*etcd-deploy recover$/),
  ])
})

describe('beside a lost host and a member without a leader', () => {
  const node1 = host(of, 'node1', {
    etcd: etcd(of, 'node1', { healthy: false, members: undefined }, { leader: undefined }),
  })
  const empty = stopped(of, 'node2')
  const advice = (second: ObservedHost) =>
    unreachableHostAdvice(of, 'node3', { hosts: new Map(Object.entries({ node1, node2: second, node3: away })) }).join(
      '\n',
    )

  test('a host without data leaves only a recovery', () => {
    expect(advice(empty)).toMatch(/^[^\n]+etcd-deploy recover$/)
  })

  test('a disk that is not mounted may still have the data for a quorum', () => {
    expect(advice({ ...empty, fstab: ['/var/lib/etcd'] })).toMatch(/^once the others have a quorum/)
  })
})
