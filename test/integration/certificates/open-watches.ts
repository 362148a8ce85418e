import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { connect } from 'node:http2'
import { request } from 'node:https'

import { expect } from 'vitest'

import type { Tls } from '../../instruments/grpc.ts'
import { labHost, type NodeName } from '../../lab/lab.ts'

const opened: Connection[] = []

interface Connection {
  isOpen: () => boolean
  close: () => void
}

export async function connectGrpc(host: NodeName, credentials: Tls): Promise<Connection> {
  const session = connect(`https://${labHost(host).address}:2379`, credentials)
  await once(session, 'remoteSettings')
  session.on('error', () => {})
  // A stream keeps the connection open, also after the member has asked its clients to leave.
  const headers = { ':method': 'POST', ':path': '/etcdserverpb.Watch/Watch', 'content-type': 'application/grpc' }
  const stream = session.request(headers).on('error', () => {})
  stream.resume().write(Buffer.from('00000000050a030a0161', 'hex'))
  await once(stream, 'response')
  return kept({ isOpen: () => !stream.closed, close: () => session.destroy() })
}

export async function watchThroughGateway(host: NodeName, credentials: Tls): Promise<Connection> {
  const watch = request(`https://${labHost(host).address}:2379/v3/watch`, {
    method: 'POST',
    agent: false,
    ...credentials,
  })
  watch.end(JSON.stringify({ create_request: { key: btoa('a') } }))
  const [response] = (await once(watch, 'response')) as [IncomingMessage]
  expect(response.statusCode).toBe(200)
  watch.on('error', () => {})
  response.on('error', () => {}).resume()
  return kept({ isOpen: () => !response.destroyed, close: () => watch.destroy() })
}

function kept(connection: Connection): Connection {
  opened.push(connection)
  return connection
}

export function closeAll(): void {
  for (const { close } of opened.splice(0)) close()
}
