import { describe, expect, test } from 'vitest'

import { manual } from '#base/manual.ts'
import type { ClusterStatus } from '#features/status/model.ts'
import { noColors } from '#ui/colors.ts'
import { away, cluster, host, metrics, reading, stopped } from '../../../observe/samples.ts'
import { statusOf, statusText } from '../with-sections.ts'

function text(status: ClusterStatus, columns = 100): string {
  return statusText(status, { colors: noColors, columns })
}

const well = statusOf(reading())

test('a cluster without problems has only a headline and a table', () => {
  expect(text(well).split('\n\n')).toHaveLength(2)
  expect(text(well)).toMatch(/^✔ prod: 3 members, all healthy; survives 1 more failure\n/)
})

test.each([
  [{ voters: 5, healthy: 5, needed: 3, survives: 2 }, '5 members, all healthy; survives 2 more failures'],
  [{ voters: 3, healthy: 2, needed: 2, survives: 0 }, '3 members, 2 healthy; survives no further failure'],
  [{ voters: 3, healthy: 1, needed: 2, survives: -1 }, 'quorum is lost: 3 running, but 1 healthy, and 2 of 3 must be'],
])('the headline of %o', (quorum, headline) => {
  expect(text({ ...well, quorum }).split('\n')[0]).toContain(headline)
})

test('quorum is unknown if too many hosts are unreachable', () => {
  const quorum = { voters: 3, healthy: 0, needed: 2, survives: -2 }
  const unseen = well.members.map((member) => ({ ...member, health: 'unreachable' as const }))
  const headline = (members: typeof well.members): string | undefined =>
    text({ ...well, quorum, members, exitCode: 1 }).split('\n')[0]
  expect(headline(unseen)).toBe('✖ prod: quorum is unknown: node1, node2, node3 cannot be reached, and 2 of 3 must run')
  const [first, ...others] = unseen
  if (first === undefined) throw new Error('no member')
  expect(headline([{ ...first, health: 'unhealthy' }, ...others])).toBe(
    '✖ prod: quorum is lost: only node1 is known to run, and 2 of 3 must',
  )
})

test('an unreachable host is shown with the reason and numbered next steps', () => {
  const [first, ...others] = well.members
  if (first === undefined) throw new Error('no member')
  const away = { ...first, health: 'unreachable' as const, trouble: 'no answer', next: ['is it up?', 'is sshd?'] }
  expect(text({ ...well, members: [away, ...others] })).toContain(
    `✖ ${first.name}: unreachable: no answer\n    1. is it up?\n    2. is sshd?\n`.trimEnd(),
  )
  expect(text({ ...well, members: [away, ...others] })).toContain(
    `"A member is down" in ${manual('docs/emergencies.md')}`,
  )
})

test('without quorum, the emergency page is named above the problems of the hosts', () => {
  const quorum = { voters: 3, healthy: 0, needed: 2, survives: -2 }
  const members = well.members.map((member, index) => ({
    ...member,
    health: index === 0 ? ('unhealthy' as const) : ('unreachable' as const),
    trouble: 'no answer',
  }))
  expect(text({ ...well, quorum, members, exitCode: 1 })).toMatch(/"Quorum is lost".*\n✖ \w+: unhealthy: no answer/)
})

describe('the headline of a cluster with problems contains the reason', () => {
  const [first, ...others] = well.members
  if (first === undefined) throw new Error('no member')
  const link = { from: 'node1', to: 'node2', otherWay: true }
  const stranger = { ...first, name: 'node4', role: null, health: 'absent' as const, hostReached: true }
  const alarm = { kind: 'NOSPACE' as const, message: 'full', next: [] }

  test.each<[string, Partial<ClusterStatus>]>([
    ['all healthy, but 1 peer link down; survives 1 more failure', { brokenLinks: [link] }],
    [
      'all healthy, but 1 host not reached (node1); survives',
      { members: [{ ...first, hostReached: false }, ...others] },
    ],
    [
      'all in quorum, but node1, node2 would start again with other data; survives',
      { drift: { ...well.drift, refused: [{ code: 'data-replaced', host: 'node1, node2', message: '', next: [] }] } },
    ],
    [
      'all in quorum, but node1 may not start again; survives',
      { warnings: [{ code: 'next-start-fails', host: 'node1', message: '', next: [], severity: 'attention' }] },
    ],
    ['all healthy, but node4 is absent; survives', { members: [...well.members, stranger] }],
    [
      'all in quorum, but alarm NOSPACE; survives',
      { members: [{ ...first, health: 'alarm', alarms: [alarm] }, ...others] },
    ],
    [
      '3 members, 2 healthy; survives no further',
      { quorum: { voters: 3, healthy: 2, needed: 2, survives: 0 }, brokenLinks: [link] },
    ],
  ])('%s', (reason, wrong) => {
    const [line] = text({ ...well, ...wrong, exitCode: 1 }).split('\n')
    expect(line).toContain('✖ prod: 3 members, ')
    expect(line).toContain(reason)
  })
})

describe('the table', () => {
  const long = ['etcd-fra1-a', 'etcd-fra1-b', 'etcd-ams2-a', 'etcd-ams2-b', 'etcd-lhr3-a', 'etcd-lhr3-b', 'etcd-lhr3-c']
  const [sample] = well.members
  if (sample === undefined) throw new Error('no member')
  const seven = long.map((name, index) => ({
    ...sample,
    name,
    id: `8e9e05c52164694${index}`,
    role: 'learner' as const,
    health: index === 6 ? ('unreachable' as const) : ('unhealthy' as const),
    version: '3.6.18',
    db: { sizeBytes: 2_147_483_648, inUseBytes: 1_987_654_321, quotaBytes: 8_589_934_592 },
    raft: { term: 12, index: 123_456_789, appliedIndex: 123_456_000, lag: 789 },
    links: null,
    linksNotSeen: 'sshd does not forward connections',
    upSeconds: 123 * 86_400,
    certificates: [],
  }))

  test('shows seven members with long names on 100 columns, with the IDs below', () => {
    const lines = text({ ...well, members: seven }).split('\n')
    for (const line of lines.filter((each) => long.some((name) => each.startsWith(`${name} `))))
      expect(line.length).toBeLessThanOrEqual(100)
    for (const name of long) expect(lines.filter((line) => line.startsWith(`${name} `))).toHaveLength(1)
    expect(lines.join('\n')).toMatch(/^ids: etcd-fra1-a 8e9e05c521646940, /m)
  })

  test('leaves out optional columns on a narrow terminal', () => {
    expect(text(well, 60)).toMatch(/^MEMBER +ROLE +HEALTH +QUOTA[^]*^in all rows: ETCD 3/m)
  })

  test('leaves no column out in a pipe', () => {
    expect(statusText(well, { colors: noColors, columns: 60, isPiped: true })).toMatch(/^MEMBER +node1\n[^]*^UP /m)
  })

  test('lists the members as records on a very narrow terminal', () => {
    const shown = text(well, 45)
    expect(shown).toMatch(/^MEMBER +node1\nID +a1\nROLE +leader\n/m)
    expect(
      Math.max(
        ...shown
          .split('\n')
          .slice(2)
          .map((line) => line.length),
      ),
    ).toBeLessThanOrEqual(45)
  })

  test('has a column for IDs if the terminal is wide enough', () => {
    expect(text(well)).toMatch(/^node1 +a1 +leader +healthy +3\.6\.18 +2\.0\/4\.0 KiB +0\.0% +0 +2\/2 +1m +–$/m)
  })
})

test('a stopped member is shown with the reason, but without missing links', () => {
  const three = cluster()
  const shown = text(
    statusOf(reading({ node2: stopped(three, 'node2', { active: 'failed', result: 'exit-code' }), node3: away })),
  )
  expect(shown).toMatch(/^✖ node2: stopped: it has failed: exit-code$/m)
  expect(shown).toMatch(/^✖ node3: unreachable: no answer$/m)
  expect(shown).not.toMatch(/not seen/)
})

test('a one-way link is reported as one-way', () => {
  const wire = new Map([...reading().wire, ['node1', metrics({ b2: 0, c3: 1 })]])
  expect(text(statusOf(reading({}, { wire })))).toMatch(
    /^✖ node1: does not reach the peer port of node2; node2 reaches node1: the link is one-way/m,
  )
})

test('the same change of several hosts is shown once', () => {
  const changes = ['node1', 'node3'].map((host) => ({ host, what: 'write /etc/etcd/etcd.env', why: 'it differs' }))
  const shown = text(statusOf(reading({}, { drift: { kind: 'seen', changes, refused: [] } })))
  expect(shown).toMatch(/up would change 2 hosts/)
  expect(shown).toMatch(/^ +node1, node3: write \/etc\/etcd\/etcd\.env: it differs$/m)
})

test('terminal escapes in a host’s text are removed', () => {
  const warnings = [{ host: 'node1', message: 'clock \u001b[2J\u0007 off', next: [], severity: 'note' as const }]
  expect(text(statusOf(reading({}, { warnings })))).toMatch(/^· node1: clock +off$/m)
})

test.each([
  [{ due: true }, '! db1: the client certificate of app expires in 9 days (2030-01-10): etcd-deploy rotate-certs'],
  [{ due: true, daysLeft: -1 }, '! db1: the client certificate of app has expired'],
  [{ differs: '/d/app.key missing' }, '± db1: the client certificate of app: /d/app.key missing'],
  [{ notSeen: 'no answer' }, '! db1: the client certificate of app cannot be checked: no answer'],
])('a delivered certificate with %j', (facts, line) => {
  const place = { client: 'app', host: 'db1', directory: '/d' }
  const fine = { ...place, notSeen: null, notAfter: '2030-01-10T00:00:00Z', daysLeft: 9, due: false, differs: null }
  expect(text({ ...well, deliveries: [fine] })).toBe(text(well))
  expect(text({ ...well, deliveries: [{ ...fine, ...facts }] })).toContain(line)
})

test.each([
  [['node1', 'node2', 'node3'], 'no member could start again'],
  [['node2'], 'node2 could not start again'],
])('the headline does not call %j healthy if their data was deleted', (names, trouble) => {
  const process = { executable: '', upS: 90, environment: {}, dataIsDeleted: true } as const
  const status = statusOf(reading(Object.fromEntries(names.map((name) => [name, host(cluster(), name, { process })]))))
  expect(text(status).split('\n')[0]).toBe(
    `✖ prod: 3 members, all in quorum, but ${trouble} (data deleted); survives no further failure`,
  )
})

test('what several hosts have in common is printed once, and notes follow the warnings with their own mark', () => {
  const ofAll = (code: string, severity: 'note' | 'attention') =>
    well.members.map(({ name }) => ({ code, host: name, message: code, next: [`fix ${code}`], severity }))
  const members = well.members.map((member) => ({ ...member, health: 'stopped' as const, trouble: 'it does not run' }))
  const shown = text({ ...well, members, warnings: [...ofAll('slow', 'note'), ...ofAll('full', 'attention')] })
  expect(shown.split('\n\n').slice(2)).toEqual([
    '✖ node1, node2, node3: stopped: it does not run',
    '! node1, node2, node3: full\n    fix full\n· node1, node2, node3: slow\n    fix slow',
  ])
})
