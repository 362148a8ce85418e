import { describe, expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { findingsOf } from '#features/maintain/findings.ts'
import { loadSections } from '#features/status/sections.ts'
import { holdsIn, withoutHeld, type Hold } from '#observe/holds.ts'
import { reached, type ObservedHost, type ObservedState } from '#observe/state.ts'
import { checkRestartBesideHeld } from '#preflight/holds.ts'
import { checkQuorumToRemove, checkQuorumToReplace } from '#preflight/quorum/members.ts'
import { guard } from '#preflight/quorum/restart.ts'
import { startAdvice } from '#preflight/start-advice.ts'
import { copyHolds, withHold } from '#steps/holds.ts'
import { stopInTurn } from '#steps/stop.ts'
import { noColors } from '#ui/colors.ts'
import { metricsText, statusOf, statusText } from '../features/status/with-sections.ts'
import { away, cluster, host, memberDirectories, reading, stopped } from './samples.ts'

const three = cluster()
const hold: Hold = { by: 'ana@laptop', since: '2026-11-21T09:00:00Z', reason: 'new disk' }
const formed = { cluster: three.name, clusterId: 'cc', token: 't', formedAt: '' }
const member = (name: string) => host(three, name, { formed, files: memberDirectories() })
const healthy = reading({ node1: member('node1'), node2: member('node2'), node3: member('node3') }).observed

function withHosts(observed: ObservedState, hosts: Record<string, ObservedHost>): ObservedState {
  return { hosts: new Map([...observed.hosts, ...Object.entries(hosts)]) }
}

/** Holds node3 as `stop` does, and tells the hosts in `told`. */
function afterHold(of = hold, told = ['node1', 'node2']): ObservedState {
  const stops = withHold(stopInTurn, of).next({ cluster: three }, healthy)
  const held = stops.find((change) => change.host === 'node3')?.predict(healthy) ?? healthy
  const copies = copyHolds(three, held).filter((change) => told.includes(change.host))
  return copies.reduce((state, change) => change.predict(state), held)
}

function withDropIn(text: string): ObservedState {
  const { added } = member('node3')
  const dropIns = [{ path: layoutOf(three).hold, text }]
  return withHosts(healthy, { node3: { ...stopped(three, 'node3'), added: { ...added, dropIns } } })
}

describe('the record of a hold', () => {
  test('keeps any reason in one comment of plain characters', () => {
    const reason = '"ü" 100% https://ana@example.com/ [Service] \\'
    const observed = afterHold({ ...hold, reason })
    const lines = reached(observed, 'node3')?.added.dropIns[0]?.text.trimEnd().split('\n')
    expect(lines?.filter((line) => !line.startsWith('#'))).toEqual(['[Unit]', expect.stringMatching(/^Condition/)])
    expect(lines?.join('\n')).not.toMatch(/[^ -~\n]|\\$|:\/\//m)
    expect(holdsIn(three, observed).get('node3')?.reason).toBe(reason)
  })

  test('brings no control characters from a host', () => {
    const record = JSON.stringify({ ...hold, reason: `a\u001b[2J\nb\u202e${'c'.repeat(5000)}` })
    expect(holdsIn(three, withDropIn(`# ${record}\n`)).get('node3')?.reason).toMatch(/^a\[2Jbc{1,200}$/)
  })

  test.each(['', '# {', `# ${JSON.stringify({ ...hold, by: '$(reboot)' })}`])(
    'holds although it is damaged: %j',
    (text) => {
      expect(holdsIn(three, withDropIn(text)).get('node3')).toMatchObject({ by: 'someone' })
    },
  )
})

describe('the hold of a host that is switched off', () => {
  test('is known from the copies of the others', () => {
    expect(holdsIn(three, withHosts(afterHold(), { node3: away }))).toEqual(new Map([['node3', hold]]))
  })

  test('is not believed on the word of one host among two', () => {
    expect(holdsIn(three, withHosts(afterHold(hold, ['node1']), { node3: away })).size).toBe(0)
  })

  test('is over once the host answers without it, and the copies go', () => {
    const observed = withHosts(afterHold(), { node3: member('node3') })
    expect(holdsIn(three, observed).size).toBe(0)
    expect(copyHolds(three, observed).map((change) => change.host)).toEqual(['node1', 'node2'])
    expect(copyHolds(three, afterHold())).toEqual([])
  })
})

test('with one of three held, restarts are refused ahead, and the end of the hold is named', () => {
  expect(checkRestartBesideHeld(three, healthy)).toEqual([])
  expect(checkRestartBesideHeld(three, afterHold())).toMatchObject([
    { error: { code: 'member-held', next: [expect.stringMatching(/start --on node3$/)] } },
  ])
})

describe('a held member that an interrupted stop has left running', () => {
  const node3 = { ...member('node3'), added: reached(afterHold(), 'node3')?.added ?? member('node3').added }
  const observed = withHosts(healthy, { node2: { ...stopped(three, 'node2'), formed }, node3 })

  test('counts for the quorum that status reports', () => {
    const status = statusOf({ ...reading(), observed: withoutHeld(three, observed) })
    expect(status.quorum).toMatchObject({ healthy: 2, survives: 0 })
  })

  test('counts as failed for the removal of another member, before anything changes', () => {
    const problems = [
      ...checkQuorumToReplace(three, 'node2', observed),
      ...checkQuorumToRemove(three, { id: 'b2', name: 'node2' }, observed),
    ]
    const answered = 'the others must have 2 healthy, 1 are (not healthy: node3)'
    expect(problems.map(({ error }) => error.answered)).toEqual([answered, answered])
  })
})

describe.each([
  ['answers', {}],
  ['is off', { node3: away }],
])('with a held member whose host %s', async (_, hosts) => {
  const sections = await loadSections()
  const statusWith = (more: Record<string, ObservedHost> = {}) => {
    const observed = withoutHeld(three, withHosts(afterHold(), { ...hosts, ...more }))
    const status = statusOf({ ...reading(), observed })
    return { status, observed, findings: findingsOf({ status, observed, sections, cluster: three, local: three }) }
  }

  test('status needs attention, shows the hold and advises no removal, and maintain is content', () => {
    const { status, findings } = statusWith()
    const text = statusText(status, { colors: noColors, columns: 200 })
    expect(status).toMatchObject({ exitCode: 4, members: [{}, {}, { health: 'held', hold }], quorum: { survives: 0 } })
    expect(text).toMatch(/held by ana@laptop since 2026-11-21T09:00:00Z: new disk[^]*start --on node3/)
    expect(text).not.toMatch(/member (remove|replace)|do not come back/)
    expect(metricsText([status])).toMatch(/^etcd_deploy_member_held\{.*member="node3",member_id="c3"\} 1$/m)
    expect(findings).toEqual([])
  })

  test('the refusal to stop another member says that it is held', () => {
    const stop = { host: 'node1', what: 'restart the member', why: 'requested', takesDown: 'node1' }
    expect(guard(three, stop, statusWith().observed)?.error.answered).toMatch(/^node3 is held; stopping node1/)
  })

  test('the failure of another member is not hidden, and the advice starts enough members', () => {
    const node2 = { ...stopped(three, 'node2'), formed, files: member('node2').files }
    const copies = reached(afterHold(), 'node2')?.files ?? node2.files
    const { status, observed, findings } = statusWith({ node1: away, node2: { ...node2, files: copies } })
    expect([status.exitCode, findings.length > 0]).toEqual([1, true])
    expect(startAdvice(three, observed).line).toMatch(/start --on node2,node3$/)
  })
})
