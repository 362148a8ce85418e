import { expect, test, vi } from 'vitest'
import { convert } from '../../../../src/features/adoption/conversion/convert.ts'
import { asMember } from '../../../../src/observe/found/as-member.ts'
import { findEtcd } from '../../../../src/session/found/find-etcd.ts'
import { observeMembers } from '../../../../src/session/found/observe-members.ts'
import { withSession, type Session } from '../../../../src/session/session.ts'
import { etcd, host } from '../../observe/samples.ts'
import { compared, newCa, started, tlsFiles, usualFlags } from './compared.ts'

vi.mock('../../../../src/session/session.ts')
vi.mock('../../../../src/session/found/find-etcd.ts')
vi.mock('../../../../src/session/found/observe-members.ts')

const files = await tlsFiles(await newCa('found'), ['10.0.0.1', '127.0.0.1'])

test.each([
  ['an obstacle refuses before', { 'force-new-cluster': 'true' }, 'it starts with --force-new-cluster'],
  ['no obstacle prevents', {}, 'Issue a certificate for its user root'],
])('with authentication on, %s the question about the certificate of root', async (_, flags, end) => {
  const login = { 'trusted-ca-file': '/ssl/ca.crt', 'client-cert-auth': 'true' }
  const member = await started(1, { ...usualFlags(1, 'https'), ...login, ...flags }, files)
  const running = member.etcd ?? expect.fail()
  const found = asMember(running, new Date())
  const written = compared(member).cluster
  const cluster = { ...written, nodes: written.nodes.map((node) => ({ ...node, found })) }
  const rejecting = { login: { kind: 'missing' }, members: undefined, status: undefined } as const
  const on = host(cluster, 's1', { found, etcd: { ...etcd(cluster, 's1'), ...rejecting } })
  const ask = { confirm: (question: string) => Promise.reject(new Error(question)) }
  const session = { cluster, ask, changed: new Set() } as unknown as Session
  vi.mocked(withSession).mockImplementation((_about, _options, work) =>
    work(session, () => Promise.resolve(), Promise.resolve()),
  )
  vi.mocked(observeMembers).mockResolvedValue({ cluster, observed: { hosts: new Map([['s1', on]]) } })
  vi.mocked(findEtcd).mockResolvedValue([running])
  await expect(convert({})).rejects.toThrow(end)
})
