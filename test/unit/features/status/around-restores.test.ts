import { describe, expect, test } from 'vitest'

import { refusedError } from '#base/errors.ts'
import type { StatusReading } from '#features/status/reading.ts'
import { recordedVoters } from '#features/status/recorded-voters.ts'
import type { ReachedHost } from '#observe/state.ts'
import { decideBootstrapState } from '#preflight/bootstrap-state.ts'
import { missingDataError } from '#preflight/data/missing.ts'
import { lostQuorumProblems } from '#preflight/lost-host.ts'
import { isTooLateToAbort } from '#session/operation/registry.ts'
import type { Session } from '#session/session.ts'
import { noColors } from '#ui/colors.ts'
import { coded, worded } from '../../../facts.ts'
import { away, cluster, etcd, host, reading, stopped } from '../../observe/samples.ts'
import { statusOf, statusText } from './with-sections.ts'

const three = cluster()
const text = (of: StatusReading): string => statusText(statusOf(of), { colors: noColors, columns: 200 })

function unused(name: string): ReachedHost {
  return { ...stopped(three, name, { loaded: false }), formed: undefined, files: new Map(), dataEntries: [] }
}

describe('without quorum, and with a new host in the inventory', () => {
  const members = three.nodes.slice(0, 2)
  const node1 = host(three, 'node1', {
    etcd: etcd(three, 'node1', { healthy: false, members: undefined }, { leader: undefined }),
  })
  const lost = reading({ node1, node2: away, node3: unused('node3') })
  const voters = recordedVoters(three, members, lost.observed)

  test('only the members in pki/ count', () => {
    const shown = text({ ...lost, recordedVoters: voters })
    expect(shown).toContain('quorum is lost: only node1 is known to run, and 2 of 2 must')
    expect(shown).toContain('node3: absent: it is no member yet')
    expect(shown).toContain('docs/emergencies.md')
    expect(lostQuorumProblems(three, lost.observed, voters)[0]?.error.next.join()).toMatch(/if node2 .* recover$/)
  })

  test('a member that the inventory lacks still counts', () => {
    const edited = { ...three, nodes: three.nodes.filter(({ name }) => name !== 'node2') }
    const of = reading({ node1, node3: unused('node3') }, { cluster: edited })
    expect(statusOf({ ...of, recordedVoters: recordedVoters(edited, members, of.observed) }).quorum.voters).toBe(2)
  })

  test('a host with traces of a member counts, as pki/ may be old', () => {
    const { observed } = reading({ node1, node2: away, node3: stopped(three, 'node3') })
    expect(recordedVoters(three, members, observed)).toEqual(['node1', 'node2', 'node3'])
  })

  test.each([
    [members, worded(/no member yet/)],
    [three.nodes, coded('data-missing')],
  ])('up refuses the empty host: %#', (recorded, facts) => {
    const decided = decideBootstrapState(
      three,
      lost.observed,
      { clusterId: 'cc', token: 't', members: recorded },
      'fresh',
    )
    const refused = 'refused' in decided ? decided.refused : []
    expect(refused.find(({ error }) => error.host === 'node3')?.error).toMatchObject(facts)
  })
})

describe('during a restore', () => {
  const name = 'snapshot restore --replace'
  const operation = { name, args: {}, finish: `etcd-deploy ${name} a.db`, since: '', controller: '', told: [] }
  const changes = [{ host: 'node1', what: 'install', why: 'missing' }]
  const ended = reading(
    { node1: unused('node1'), node2: unused('node2'), node3: unused('node3') },
    { operation, drift: { kind: 'seen', changes, refused: [] } },
  )

  test('that was killed, the only advice is to finish it', async () => {
    const shown = text({
      ...ended,
      isTooLateToAbort:
        ended.operation !== undefined &&
        (await isTooLateToAbort({ cluster: ended.cluster } as Session, ended.operation, ended.observed)),
    })
    expect(shown).toMatch(/^✖ prod: no member runs, as snapshot restore --replace is unfinished\n[^]*finish it/)
    expect(shown).not.toMatch(/\bup\b|--abort/)
  })

  test('the data that it has renamed is not reported as gone', () => {
    const refused = [refusedError({ host: 'node1', message: 'its data is gone', next: 'run down' })]
    expect(text({ ...ended, drift: { kind: 'seen', changes: [], refused } })).not.toContain('run down')
  })

  test('that only the controller has recorded, a lost host gets no repair that would be refused', () => {
    expect(text(reading({ node3: away }))).toContain('member replace node3')
    expect(text(reading({ node3: away }, { operation }))).not.toMatch(/member (replace|remove)/)
  })

  test.each([
    ['all members', {}, true],
    ['one member', { onHost: { host: 'node1' } }, false],
  ])('on %s, a member without data leads to --gone only if nothing else helps', (_, args, isNamed) => {
    const data = new Map(['snap', 'wal'].map((each) => [`/var/lib/etcd/member/${each}`, {} as never]))
    const { observed } = reading({ node1: host(three, 'node1', { files: data }), node3: unused('node3') })
    const [problem] = missingDataError(three, 'node3', unused('node3'), { observed, local: { ...operation, args } })
    expect(problem?.error.next.join().includes('with node3 in --gone')).toBe(isNamed)
  })

  test('that still runs, the only advice is to wait', () => {
    const shown = text({ ...ended, runBy: 'ann@laptop' })
    expect(shown).toMatch(/operation in progress[^]*wait until this run has ended: ann@laptop/)
    expect(shown).not.toMatch(/unfinished|finish it|cancel/)
  })
})
