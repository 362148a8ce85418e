import { expect, test, vi } from 'vitest'

import { usersInUp } from '#features/auth/up.ts'
import { deliverCertificates } from '#features/delivery/deliver.ts'
import type { Session } from '#session/session.ts'
import { applyFollowUps } from '#session/stages/follow-up.ts'
import { followUps } from '../../../../playbooks/up.ts'
import { cluster } from '../../observe/samples.ts'
import { sampleSession } from '../sample-session.ts'

vi.mock('#features/auth/up.ts')
vi.mock('#features/delivery/deliver.ts')

const withBoth = { ...cluster({ tls: { mode: 'mutual' }, auth: {} }), deliveries: [] }

test.each<[string, Partial<Session> & { fails?: true }, string[]]>([
  ['users come before deliveries', {}, ['users', 'delivery fails on failures']],
  ['a failure of users holds up no delivery', { fails: true }, ['users', 'delivery fails on nothing', 'error']],
  ['Ctrl-C skips the deliveries', { fails: true, signal: AbortSignal.abort() }, ['users', 'error']],
  ['--on changes no users', { on: new Set(['node1']) }, ['delivery fails on failures']],
  ['a plain cluster has neither', { cluster: cluster() }, []],
])('after the stages of up, %s', async (_, { fails, ...parts }, expected) => {
  const done: string[] = []
  vi.mocked(usersInUp).mockReturnValue({
    async apply() {
      done.push('users')
      if (fails) throw new Error('refused')
    },
  })
  vi.mocked(deliverCertificates).mockImplementation(async (_session, _options, failsOn) => {
    done.push(`delivery fails on ${failsOn}`)
    return { isComplete: true, failed: [] }
  })
  const session = sampleSession({ cluster: withBoth, ...parts })
  await applyFollowUps(session, followUps, {}, { hosts: new Map() }).catch(() => done.push('error'))
  expect(done).toEqual(expected)
})
