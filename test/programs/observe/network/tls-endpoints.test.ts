import { createServer as createHttp, type RequestListener } from 'node:http'
import { createServer as createHttps, type Server as HttpsServer } from 'node:https'
import { connect, createServer, type AddressInfo, type Server } from 'node:net'
import { gzipSync } from 'node:zlib'

import { afterAll, expect, test, vi } from 'vitest'

import { DeployError } from '#base/errors.ts'
import type { Connection, Host } from '#host/host.ts'
import { observeWire } from '#observe/network/tls-endpoints.ts'
import type { KeyPair } from '#pki/ca.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { cluster } from '../../../unit/observe/samples.ts'
import { leafRequest, sampleCa } from '../../../unit/pki/samples.ts'

const ca = await sampleCa()
const [server, peer, admin] = await Promise.all([
  makeLeaf(ca, leafRequest({ kind: 'server' })),
  makeLeaf(ca, leafRequest({ kind: 'peer' })),
  makeLeaf(ca, leafRequest({ kind: 'client', cn: 'root' })),
])
const open: Server[] = []
afterAll(() => {
  for (const each of open) each.close()
})

async function listening(listener: Server): Promise<number> {
  open.push(listener)
  await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve))
  return (listener.address() as AddressInfo).port
}

const answer: RequestListener = (request, response) => {
  expect(request.url).toBe('/metrics')
  response.setHeader('content-encoding', 'gzip')
  response.end(gzipSync('etcd_server_has_leader 1\netcd_network_active_peers{Local="a1",Remote="b2"} 1\n'))
}

/** Requires a client certificate, as a member with mutual TLS does. */
function secure(leaf: KeyPair): HttpsServer {
  const own = { cert: leaf.certificate.pem, key: leaf.key.reveal() }
  return createHttps({ ...own, ca: ca.certificate.pem, requestCert: true, rejectUnauthorized: true }, answer)
}

function clusterAt(client: number, peers: number, mode: 'mutual' | 'off') {
  const address = '127.0.0.1'
  const node1 = { client: { address, port: client }, peer: { address, port: peers } }
  const of = cluster({ nodes: { node1 }, tls: { mode } })
  const [node] = of.nodes
  if (node === undefined) throw new Error('no node')
  return { of, node }
}

function connected(dial: Host['dial']): Connection {
  const no = () => Promise.reject(new Error('not here'))
  const cost = { commands: 0, bytesSent: 0, bytesReceived: 0 }
  return {
    kind: 'connected',
    host: { name: 'node1', target: 'root@node1:22', cost, run: no, stream: no, lock: no, dial, close: () => {} },
  }
}

const forwarding = connected((address, port) => Promise.resolve(connect({ host: address, port })))
const refusing = connected(() =>
  Promise.reject(new DeployError({ message: 'sshd on node1 does not forward connections' })),
)
const withAdmin = { credentials: admin, signal: new AbortController().signal }

test('reads the certificates of both ports, and the metrics from the client port', async () => {
  const { of, node } = clusterAt(await listening(secure(server)), await listening(secure(peer)), 'mutual')
  const observed = await observeWire(of, node, forwarding, withAdmin)
  expect(observed.server).toMatchObject({ kind: 'served', certificate: { serial: server.certificate.serial } })
  expect(observed.peer).toMatchObject({ kind: 'served', certificate: { serial: peer.certificate.serial } })
  expect(observed.metrics).toMatchObject({ kind: 'read', metrics: { activePeers: new Map([['b2', 1]]) } })
})

test('reads the certificates, but no metrics, without a client certificate', async () => {
  const { of, node } = clusterAt(await listening(secure(server)), await listening(secure(peer)), 'mutual')
  const observed = await observeWire(of, node, forwarding, { ...withAdmin, credentials: undefined })
  expect(observed.server).toMatchObject({ kind: 'served', certificate: { serial: server.certificate.serial } })
  expect(observed.peer).toMatchObject({ kind: 'served', certificate: { serial: peer.certificate.serial } })
  expect(observed.metrics).toMatchObject({ kind: 'not-seen', why: expect.stringContaining('pki/') as string })
})

test('connects directly if sshd allows no forwarding or is unreachable', async () => {
  const { of, node } = clusterAt(await listening(secure(server)), await listening(secure(peer)), 'mutual')
  const unreachable: Connection = { kind: 'unreachable', error: new Error('no answer') }
  for (const connection of [refusing, unreachable]) {
    const observed = await observeWire(of, node, connection, withAdmin)
    expect([observed.server.kind, observed.peer.kind, observed.metrics.kind]).toEqual(['served', 'served', 'read'])
  }
})

test('reads the metrics without TLS if TLS is off', async () => {
  const { of, node } = clusterAt(await listening(createHttp(answer)), 1, 'off')
  const observed = await observeWire(of, node, forwarding, withAdmin)
  expect(observed.metrics).toMatchObject({ kind: 'read' })
  expect([observed.server.kind, observed.peer.kind]).toEqual(['not-seen', 'not-seen'])
})

test('names the setting to change if the member rejects the host name of the request', async () => {
  const rejecting = createHttp((_, response) => void response.writeHead(421).end())
  const { of, node } = clusterAt(await listening(rejecting), 1, 'off')
  expect((await observeWire(of, node, forwarding, withAdmin)).metrics).toEqual({
    kind: 'not-seen',
    why: '/metrics answered with status 421; add localhost to the setting host-whitelist',
  })
})

test('does not wait long for a member that accepts a connection, but never answers', async () => {
  const { of, node } = clusterAt(await listening(createServer(() => {})), await listening(secure(peer)), 'mutual')
  const deadlines = vi.spyOn(AbortSignal, 'timeout')
  const observed = await observeWire(of, node, forwarding, withAdmin)
  expect(observed.server).toEqual({ kind: 'not-seen', why: 'no answer within 3 s' })
  expect(observed.peer.kind).toBe('served')
  expect(Math.max(...deadlines.mock.calls.flat())).toBe(3000)
})

test('a timeout of a direct connection does not end the process', async () => {
  const [client, peers] = [await listening(createServer(() => {})), await listening(createServer(() => {}))]
  const { of, node } = clusterAt(client, peers, 'mutual')
  const observed = await observeWire(of, node, refusing, withAdmin)
  expect(observed.server).toMatchObject({ kind: 'not-seen' })
  expect(observed.peer).toMatchObject({ kind: 'not-seen' })
})

test('reports both errors if nothing listens on the ports', async () => {
  const free = await listening(createServer())
  await new Promise<void>((resolve) => open.pop()?.close(() => resolve()))
  const { of, node } = clusterAt(free, 1, 'mutual')
  const observed = await observeWire(of, node, refusing, withAdmin)
  expect(observed.server).toEqual({
    kind: 'not-seen',
    why: 'sshd on node1 does not forward connections; directly: ECONNREFUSED',
  })
})

test('opens no direct connection once its time is over, because that would keep the process alive', async () => {
  let connections = 0
  const counting = () => createServer((socket) => socket.on('error', () => {}).end(String(++connections)))
  const { of, node } = clusterAt(await listening(counting()), await listening(counting()), 'mutual')
  const signal = AbortSignal.abort()
  await expect(observeWire(of, node, refusing, { ...withAdmin, signal })).rejects.toThrow(/aborted/)
  await new Promise((resolve) => setTimeout(resolve, 100))
  expect(connections).toBe(0)
})
