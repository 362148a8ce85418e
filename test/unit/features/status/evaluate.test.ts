import { describe, expect, test } from 'vitest'

import { DeployError } from '#base/errors.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { StatusReading } from '#features/status/reading.ts'
import type { ObservedHost } from '#observe/state.ts'
import { noColors } from '#ui/colors.ts'
import {
  away,
  cluster,
  endpoint,
  etcd,
  host,
  memberEntries,
  metrics,
  reading,
  stopped,
  unit,
} from '../../observe/samples.ts'
import { statusOf, statusText } from './with-sections.ts'

const three = cluster()

/** A host of `three` whose member gives other answers. */
function answers(name: string, observed: Parameters<typeof etcd>[2], status: Parameters<typeof etcd>[3] = {}) {
  return host(three, name, { etcd: etcd(three, name, observed, status) })
}

function member(of: StatusReading, name: string) {
  const found = statusOf(of).members.find((each) => each.name === name)
  if (found === undefined) throw new Error(`no ${name}`)
  return found
}

describe('a healthy cluster', () => {
  const status = statusOf(reading())

  test('has exit code 0 and survives one failure of three', () => {
    expect(status.exitCode).toBe(0)
    expect(status.quorum).toEqual({ voters: 3, healthy: 3, needed: 2, survives: 1 })
  })

  test('has one leader, and an ID for each member', () => {
    expect(status.members.map(({ name, id, role }) => `${name} ${id} ${role}`)).toEqual([
      'node1 a1 leader',
      'node2 b2 voter',
      'node3 c3 voter',
    ])
  })
})

describe('unhealthy members', () => {
  test('with one of three stopped, the cluster survives no further failure', () => {
    const status = statusOf(reading({ node2: stopped(three, 'node2') }))
    expect(status.quorum).toMatchObject({ healthy: 2, survives: 0 })
    expect(status.members[1]).toMatchObject({ health: 'stopped', id: 'b2', role: 'voter' })
    expect(status.exitCode).toBe(1)
  })

  test('a member with another service name is unreachable, not stopped, because it may run', () => {
    const renamed = {
      ...stopped(three, 'node2', { loaded: false }),
      formerUnit: '/etc/systemd/system/etcd-main.service',
    }
    expect(member(reading({ node2: renamed }), 'node2')).toMatchObject({
      health: 'unreachable',
      trouble: 'not checked, because its service is still called etcd-main.service on this host',
    })
  })

  test('with two of three stopped, quorum is lost and the third member has no leader', () => {
    const of = reading({
      node1: answers('node1', { healthy: false, members: undefined }, { leader: undefined }),
      node2: stopped(three, 'node2'),
      node3: stopped(three, 'node3'),
    })
    expect(statusOf(of).quorum).toEqual({ voters: 3, healthy: 0, needed: 2, survives: -2 })
    expect(member(of, 'node1')).toMatchObject({ health: 'unhealthy', role: 'voter' })
  })

  test('a member that waits for quorum is starting, and one that keeps crashing is stopped', () => {
    const activating = unit({ active: 'activating', sub: 'start' })
    const failing = unit({ active: 'activating', sub: 'auto-restart', result: 'exit-code', restarts: 4 })
    const of = reading({
      node1: host(three, 'node1', { unit: activating, etcd: undefined }),
      node2: host(three, 'node2', { unit: failing, etcd: undefined, process: undefined }),
      node3: host(three, 'node3', { unit: { ...activating, sub: 'start-pre' }, etcd: undefined, process: undefined }),
    })
    expect(member(of, 'node1').health).toBe('starting')
    expect(member(of, 'node3')).toMatchObject({ health: 'starting', trouble: expect.stringMatching(/ExecStartPre/) })
    expect(member(of, 'node2')).toMatchObject({ health: 'stopped' })
    expect(member(of, 'node2').trouble).toMatch(/exit-code.*4 times/)
  })

  test('the error of etcdctl is reduced to its relevant line', () => {
    const trouble =
      'http://127.0.0.1:2379 is unhealthy: failed to commit proposal: context deadline exceeded\nError: unhealthy cluster'
    expect(member(reading({ node2: answers('node2', { healthy: false, trouble }) }), 'node2').trouble).toBe(
      'failed to commit proposal: context deadline exceeded',
    )
  })
})

describe('an unreachable host', () => {
  test('has an unreachable member that does not count for the quorum if no other member reaches it', () => {
    const status = statusOf(reading({ node3: away }))
    expect(status.members[2]).toMatchObject({
      health: 'unreachable',
      trouble: 'no answer',
      next: ['is the host up?', expect.stringContaining('etcd-deploy member replace node3 --with ADDRESS')],
      hostReached: false,
      id: 'c3',
    })
    expect(status.quorum.survives).toBe(0)
    expect(status.exitCode).toBe(1)
  })

  test('has a healthy member if another member reaches it, but still exit code 1', () => {
    const others = new Map([['http://10.0.0.3:2379', { healthy: true, status: endpoint('node3', { raftTerm: 3n }) }]])
    const of = reading({ node3: away }, { asked: { through: 'node1', alarms: [], others } })
    expect(member(of, 'node3')).toMatchObject({ health: 'healthy', version: '3.6.18', hostReached: false })
    expect(statusOf(of).quorum.survives).toBe(1)
    expect(statusOf(of).exitCode).toBe(1)
  })

  test('has a row for its node even if all hosts are unreachable', () => {
    const of = reading({ node1: away, node2: away, node3: away }, { asked: undefined })
    expect(statusOf(of).members.map(({ health, id }) => [health, id])).toEqual(
      Array.from({ length: 3 }, () => ['unreachable', null]),
    )
    expect(statusOf(of).quorum).toEqual({ voters: 3, healthy: 0, unknown: 3, needed: 2, survives: -2 })
  })
})

describe('differences between the member list and the inventory', () => {
  test('a member without a node gets a row, and a node without a member is absent', () => {
    const entries = memberEntries(three)
    const [first, second] = entries
    const unlisted = { id: 'd4', name: 'old', peerUrls: ['http://10.0.0.9:2380'], clientUrls: [], isLearner: false }
    const members = [first, second, unlisted].filter((entry) => entry !== undefined)
    const of = reading({
      node1: answers('node1', { members }),
      node2: answers('node2', { members }),
      node3: stopped(three, 'node3'),
    })
    expect(member(of, 'node3').health).toBe('absent')
    expect(member(of, 'old')).toMatchObject({ inInventory: false, health: 'unreachable', id: 'd4' })
    // The voters are node1, node2 and the unlisted member, but not node3.
    expect(statusOf(of).quorum).toEqual({ voters: 3, healthy: 2, unknown: 1, needed: 2, survives: 0 })
  })

  test('a learner is healthy if it has a leader, but does not count as a voter', () => {
    const members = memberEntries(three).map((entry) => ({ ...entry, isLearner: entry.name === 'node3' }))
    const of = reading({
      node1: answers('node1', { members }),
      node2: answers('node2', { members }),
      node3: answers('node3', { healthy: false, members: undefined }, { isLearner: true }),
    })
    expect(member(of, 'node3')).toMatchObject({ role: 'learner', health: 'healthy' })
    expect(statusOf(of).quorum).toEqual({ voters: 2, healthy: 2, needed: 2, survives: 0 })
  })
})

describe('alarms', () => {
  const alarmed = (name: string) => answers(name, { healthy: false })
  const of = reading(
    { node1: alarmed('node1'), node2: alarmed('node2'), node3: alarmed('node3') },
    { asked: { through: 'node1', alarms: [{ memberId: 'b2', kind: 'NOSPACE' }], others: new Map() } },
  )

  test('only the member with the alarm is marked, although etcdctl reports all as unhealthy', () => {
    expect(statusOf(of).members.map(({ health }) => health)).toEqual(['healthy', 'alarm', 'healthy'])
    expect(statusOf(of).quorum.survives).toBe(1)
    expect(statusOf(of).exitCode).toBe(1)
  })

  test('NOSPACE comes with the command that ends it', () => {
    const [alarm] = member(of, 'node2').alarms ?? []
    expect(alarm?.kind).toBe('NOSPACE')
    const next = alarm?.next.join('\n') ?? ''
    expect(next).toContain('etcd-deploy space --reclaim')
  })

  test('the commands use the etcdctl wrapper of another service name', () => {
    const named = cluster({ service: { name: 'etcd-events' } })
    const status = statusOf(
      reading(
        {},
        {
          cluster: named,
          asked: { through: 'node1', alarms: [{ memberId: 'a1', kind: 'unknown' }], others: new Map() },
        },
      ),
    )
    expect(status.members[0]?.alarms?.[0]?.next.join('\n')).toContain('sudo etcdctl-etcd-events alarm list')
  })

  test('unknown alarms are null, not an empty list', () => {
    expect(member(reading({}, { asked: undefined }), 'node1').alarms).toBeNull()
    expect(statusOf(reading({}, { asked: undefined })).alarms).toBeNull()
  })

  test.each([
    ['CORRUPT without a member ID', '0', 'CORRUPT', /status --deep[^]*member replace[^]*alarm disarm/],
    ['NOSPACE of a member that was removed', 'dead', 'NOSPACE', /^on one host: sudo etcdctl alarm disarm$/],
  ] as const)('%s stops writes: status reports it and exits with code 1', (_, memberId, kind, next) => {
    const status = statusOf(
      reading({}, { asked: { through: 'node1', alarms: [{ memberId, kind }], others: new Map() } }),
    )
    expect(status.exitCode).toBe(1)
    expect(status.members.map(({ health }) => health)).toEqual(['healthy', 'healthy', 'healthy'])
    expect(status.alarms).toMatchObject([{ kind, member: null, memberId: memberId === '0' ? null : memberId }])
    expect(status.alarms?.[0]?.next.join('\n')).toMatch(next)
    const text = statusText(status, { colors: noColors, columns: 100 })
    expect(text).toContain(`3 members, all in quorum, but alarm ${kind}; survives 1 more failure`)
    expect(text).toContain(`✖ alarm ${kind}: `)
  })
})

describe('raft', () => {
  test('lag is the number of entries that the member has not applied yet', () => {
    const of = reading({ node2: answers('node2', {}, { raftAppliedIndex: 60n }) })
    expect(member(of, 'node2').raft).toEqual({ term: 3, index: 100, appliedIndex: 60, lag: 40 })
  })

  test('lag of etcd 3.3 comes from its metrics', () => {
    const wire = new Map([['node2', metrics({}, { proposalsApplied: 90n })]])
    const node2 = answers('node2', {}, { raftAppliedIndex: undefined, version: '3.3.25' })
    expect(member(reading({ node2 }, { wire }), 'node2').raft?.lag).toBe(10)
    expect(member(reading({ node2 }, { wire: new Map() }), 'node2').raft?.lag).toBeNull()
  })

  test('lag is never negative if the member was read after the leader', () => {
    const of = reading({ node2: answers('node2', {}, { raftAppliedIndex: 103n }) })
    expect(member(of, 'node2').raft?.lag).toBe(0)
  })

  test('a leader of an older term does not count as leader', () => {
    const of = reading({ node3: answers('node3', { healthy: false }, { leader: 'c3', raftTerm: 2n }) })
    expect(
      statusOf(of)
        .members.filter(({ role }) => role === 'leader')
        .map(({ name }) => name),
    ).toEqual(['node1'])
  })
})

describe('the quota', () => {
  const without = (environment: Record<string, string>) => {
    const before = etcd(three, 'node1', {}, { quotaBytes: undefined })
    return reading({ node1: host(three, 'node1', { etcd: before, process: { executable: '', upS: 1, environment } }) })
  }

  test.each([
    [{}, 2 ** 31],
    [{ ETCD_QUOTA_BACKEND_BYTES: '0' }, 2 ** 31],
    [{ ETCD_QUOTA_BACKEND_BYTES: '8589934592' }, 8 * 2 ** 30],
    [{ ETCD_QUOTA_BACKEND_BYTES: '-1' }, null],
  ])('of a member before 3.6 with the environment %j is %s', (environment, quota) => {
    expect(member(without(environment as Record<string, string>), 'node1').db?.quotaBytes).toBe(quota)
  })
})

describe('peer connections', () => {
  test('a connection that fails in one direction is reported with exit code 1', () => {
    const of = reading({}, { wire: new Map([...reading().wire, ['node1', metrics({ b2: 0, c3: 1 })]]) })
    expect(statusOf(of).brokenLinks).toEqual([{ from: 'node1', to: 'node2', otherWay: true }])
    expect(statusOf(of).members.map(({ health }) => health)).toEqual(['healthy', 'healthy', 'healthy'])
    expect(statusOf(of).exitCode).toBe(1)
  })

  test('a connection is up if the host has it, although etcd counts the peer as inactive after a short break', () => {
    const wire = new Map([...reading().wire, ['node1', metrics({ b2: 0, c3: 1 })]])
    const broken = (count: number, rejected: StatusReading['rejected'] = []) => {
      const peerConnections = Array.from({ length: count }, (_, index) => `0100000A:C0E${index} 0200000A:094C 01`)
      const node1 = host(three, 'node1', { etcd: etcd(three, 'node1', { peerConnections }) })
      return statusOf(reading({ node1 }, { wire, rejected })).brokenLinks
    }
    expect(broken(2)).toEqual([])
    // It may be an attempt that the peer rejects.
    expect(broken(1)).toHaveLength(1)
    expect(broken(2, [{ member: 'node1', address: '10.0.0.200' }])).toHaveLength(1)
  })

  test('a cluster that was set up by hand is not judged', () => {
    const at = layoutOf(three)
    const text = '[Service]\nExecStart=/usr/local/bin/etcd\n'
    const file = { type: 'file' as const, mode: 0o644, owner: 'root', group: 'root', size: 1, modifiedS: 0, text }
    const foreign = (name: string) =>
      host(three, name, { files: new Map([[at.unit, file]]), formed: undefined, etcd: undefined, dataEntries: [] })
    const status = statusOf(reading({ node1: foreign('node1'), node2: foreign('node2'), node3: foreign('node3') }))
    expect(status.deployed).toBe(false)
    expect(statusText(status, { colors: noColors, columns: 200 })).not.toContain('quorum is lost')
  })

  test('a missing connection to a stopped member is not reported', () => {
    const wire = new Map([...reading().wire, ['node1', metrics({ b2: 0, c3: 1 })]])
    expect(statusOf(reading({ node2: stopped(three, 'node2') }, { wire })).brokenLinks).toEqual([])
  })

  test('missing metrics mean failed connections since 3.4, and unknown ones before', () => {
    const wire = new Map([...reading().wire, ['node1', metrics({})]])
    expect(member(reading({}, { wire }), 'node1').links?.map(({ up }) => up)).toEqual([false, false])
    const node1 = answers('node1', {}, { version: '3.3.25' })
    const old = member(reading({ node1 }, { wire }), 'node1')
    expect(old.links).toBeNull()
    expect(old.linksNotSeen).toContain('3.3.25')
  })
})

describe('the exit code', () => {
  const change = { host: 'node2', what: 'restart the member', why: 'it runs with …', takesDown: 'node2' }

  test('is 4 for drift, which shows the restarts', () => {
    const status = statusOf(reading({}, { drift: { kind: 'seen', changes: [change], refused: [] } }))
    expect(status.exitCode).toBe(4)
    expect(status.drift.changes).toEqual([
      { host: 'node2', what: 'restart the member', why: 'it runs with …', restarts: true },
    ])
  })

  test('is 4 if up would refuse, and 0 if drift is unknown', () => {
    const refused = [new DeployError({ message: 'etcd 3.5.30 runs here', host: 'node1', next: 'upgrade' })]
    expect(statusOf(reading({}, { drift: { kind: 'seen', changes: [], refused } })).exitCode).toBe(4)
    expect(statusOf(reading({}, { drift: { kind: 'not-seen', why: 'there is no pki/ here' } })).exitCode).toBe(0)
  })

  test('is 1 for a stopped member, even with drift', () => {
    const of = reading({ node2: stopped(three, 'node2') }, { drift: { kind: 'seen', changes: [change], refused: [] } })
    expect(statusOf(of).exitCode).toBe(1)
  })

  test('is 4 for an unfinished operation, which shows the command that resumes it and the hosts with its record', () => {
    const operation = {
      name: 'change-ip',
      args: {},
      finish: 'etcd-deploy change-ip node2 10.0.0.9',
      since: '',
      controller: '',
      told: [],
    }
    const status = statusOf(reading({ node2: host(three, 'node2', { operation }) }, { operation }))
    expect(status.operation).toMatchObject({ finish: operation.finish, seenOn: ['this machine', 'node2'] })
    expect(status.exitCode).toBe(4)
  })
})

test('a member that crashes gets the cause from its journal, and the next step', () => {
  const crashing = { ...stopped(three, 'node2'), unit: unit({ active: 'activating', sub: 'auto-restart' }) }
  const journals = new Map([['node2', 'panic: tocommit(139) is out of range [lastIndex(78)]']])
  const found = member(reading({ node2: crashing }, { journals }), 'node2')
  expect(found.trouble).toMatch(/data is too old/)
  expect(found.next).toEqual([expect.stringContaining('etcd-deploy member replace node2')])
})

test('a member that was stopped on purpose keeps its own advice, whatever its journal contains', () => {
  const journals = new Map([['node2', 'dial tcp 10.0.0.1:2380: connect: connection refused']])
  const folder = { type: 'directory', mode: 0o700, owner: 'etcd', group: 'etcd', size: 0, modifiedS: 0 } as const
  const files = new Map(['snap', 'wal'].map((name) => [`/var/lib/etcd/member/${name}`, folder]))
  const troubleOf = (node2: ObservedHost) => member(reading({ node2 }, { journals }), 'node2').trouble
  expect(troubleOf({ ...stopped(three, 'node2'), files })).toMatch(/etcd-deploy start/)
  expect(troubleOf(stopped(three, 'node2')), 'without its data').toBe('it does not run')
})

test('a member whose peers are gone is not blamed for an old line in its journal', () => {
  const journals = new Map([['node2', 'rejected connection: certificate serial 4f1c revoked']])
  const node2 = answers('node2', { healthy: false, status: undefined, lacksLeader: true })
  expect(member(reading({ node1: away, node2, node3: away }, { journals }), 'node2').trouble).toMatch(/lost its peers/)
  expect(member(reading({ node2 }, { journals }), 'node2').trouble).toMatch(/revoked/)
})

test('status advises to restart a member that hangs, but not one that waits for the others to return', () => {
  const silent = answers('node2', { healthy: false, status: undefined })
  expect(member(reading({ node2: silent }), 'node2').next).toEqual(['etcd-deploy restart --on node2'])
  const alone = reading({ node1: stopped(three, 'node1'), node2: silent, node3: away })
  expect(member(alone, 'node2').next).toEqual([])
})

test('the advice for damaged data claims no lost quorum while a member is healthy', () => {
  const hosts = { node2: stopped(three, 'node2', { active: 'failed' }), node3: away }
  const { next } = member(reading(hosts, { journals: new Map([['node2', 'panic: invalid database']]) }), 'node2')
  expect(next.join()).toContain('whether the others have a quorum')
})
