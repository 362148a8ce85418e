import { once } from 'node:events'
import { createServer } from 'node:https'
import { connect, type AddressInfo } from 'node:net'
import { Duplex } from 'node:stream'

import { expect, onTestFinished, test, vi } from 'vitest'

import { provePeers } from '#features/certificates/verify-peers.ts'
import type { Connection, Host } from '#host/host.ts'
import { sansOf } from '#pki/sans.ts'
import { cluster } from '../../observe/samples.ts'
import { leafRequest } from '../../pki/samples.ts'
import { madePki, site } from './certs/run.ts'

const dayMs = 86_400_000

test.each<[string, { address?: string; name?: string; validFromDays?: number }, string | undefined]>([
  ['succeeds', {}, undefined],
  ['succeeds with an IPv6 address', { address: 'fd00::11' }, undefined],
  ['succeeds with a DNS name', { address: 'etcd1.example.com' }, undefined],
  ['succeeds with a wildcard', { address: 'etcd1.example.com', name: '*.example.com' }, undefined],
  ['fails with another IPv6 address', { address: 'fd00::11', name: 'fd00::12' }, 'fd00::12, not for fd00::11'],
  ['succeeds if the certificate is not valid yet by the clock of the controller', { validFromDays: 40 }, undefined],
  ['fails with the missing name', { name: '10.9.9.9' }, '10.9.9.9, not for 127.0.0.1'],
  [
    'fails with the missing name also if the certificate is not valid yet',
    { name: '10.9.9.9', validFromDays: 40 },
    '10.9.9.9, not for 127.0.0.1',
  ],
])(
  'the test of a peer certificate %s',
  async (_, { address = '127.0.0.1', name = address, validFromDays = 0 }, expected) => {
    const store = await madePki(site())
    const notBefore = new Date(Date.now() + validFromDays * dayMs)
    const request = { ...leafRequest({ kind: 'peer', notBefore, ...sansOf([name]) }), name: 'node1' }
    const [leaf] = await store.issue([request, { ...request, name: 'node2' }])
    const server = createServer({ cert: leaf?.certificate.pem, key: leaf?.key.reveal() }, (_request, answer) =>
      answer.end(),
    )
    server.listen(0, '127.0.0.1')
    await once(server, 'listening')
    onTestFinished(() => void server.close())

    const { port } = server.address() as AddressInfo
    const dial = async () => connect(port, '127.0.0.1')
    const connection = { kind: 'connected', host: { dial } as unknown as Host } as Connection
    const of = cluster({ tls: { mode: 'mutual' } })
    const nodes = of.nodes.slice(0, 2).map((node) => ({ ...node, peer: { ...node.peer, address } }))
    const connections = new Map(nodes.map((node) => [node.name, connection]))
    const { proved, failed } = await provePeers(
      { cluster: { ...of, nodes }, connections, signal: AbortSignal.timeout(9000) },
      store,
    )
    expect(proved).toBe(expected === undefined ? 2 : 0)
    for (const { answered } of failed) expect(answered).toContain(expected)
  },
)

test('a handshake without an answer is not checked, and has not failed', async () => {
  const store = await madePki(site())
  await store.issue(['node1', 'node2'].map((name) => ({ ...leafRequest({ kind: 'peer' }), name })))
  const late = new AbortController()
  vi.spyOn(AbortSignal, 'timeout').mockReturnValue(late.signal)
  onTestFinished(() => void vi.restoreAllMocks())
  const silent = () => new Duplex({ read() {}, write: () => late.abort() })
  const connection = { kind: 'connected', host: { dial: async () => silent() } as unknown as Host } as Connection
  const connections = new Map(['node1', 'node2'].map((name) => [name, connection]))
  const context = { cluster: cluster({ tls: { mode: 'mutual' } }), connections, signal: new AbortController().signal }
  const unanswered = { why: 'no answer within 5 s' }
  expect(await provePeers(context, store)).toMatchObject({ failed: [], notSeen: [unanswered, unanswered] })
})
