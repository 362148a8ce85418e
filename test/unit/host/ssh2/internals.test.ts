import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect, type AddressInfo, type Socket } from 'node:net'
import { buffer } from 'node:stream/consumers'

import ssh2 from 'ssh2'
import { expect, onTestFinished, test, vi } from 'vitest'

import {
  limitUnconfirmed,
  openIdleSession,
  roundTripMs,
  saveRoundTrips,
  startCommand,
  writeWholePackets,
} from '#host/ssh2/internals.ts'
import { hostKey } from '../ssh-server.ts'

const rsa = ssh2.utils.generateKeyPairSync('rsa', { bits: 2048 })

test.each([
  ['Ed25519', hostKey()],
  ['RSA', rsa],
])('a login with a key of type %s signs at once, and does not wait for the start of authentication', async (_, key) => {
  const authorized = ssh2.utils.parseKey(key.private) as ssh2.ParsedKey
  const attempts: string[] = []
  const { client, sock } = await clientOfServer((connection) => {
    const { _protocol: protocol } = connection as unknown as { _protocol: { serviceAccept: () => void } }
    protocol.serviceAccept = () => {}
    connection.on('authentication', (login) => {
      const { method } = login
      if (method !== 'publickey' || login.signature === undefined || login.blob === undefined) {
        attempts.push(`${method} without a signature`)
        return login.reject()
      }
      const isRight = authorized.verify(login.blob, login.signature, login.hashAlgo)
      attempts.push(`${method}, ${isRight ? 'right' : 'wrong'} signature`)
      if (isRight) login.accept()
      else login.reject()
    })
  })
  client.connect({
    sock,
    username: 'root',
    authHandler: (_methods, _partial, next) => next({ type: 'publickey', username: 'root', key: authorized }),
  })
  saveRoundTrips(client)
  await once(client, 'ready')
  expect(attempts).toEqual(['publickey, right signature'])
})

test('packets share a write to the socket, also after a new exchange of keys', async () => {
  const connected = Promise.withResolvers<ssh2.Connection>()
  const { client, sock } = await clientOfServer((connection) => {
    connection.on('authentication', (login) => login.accept())
    connection.on('session', (accept) =>
      accept().on('exec', (start) => {
        const channel = start()
        channel.pipe(channel)
      }),
    )
    connected.resolve(connection)
  })
  client.connect({ sock, username: 'root' })
  writeWholePackets(client)
  await once(client, 'ready')

  const expectCheapEcho = async (): Promise<void> => {
    const session = await openIdleSession(client)
    const writes = [vi.spyOn(sock, '_write'), vi.spyOn(sock, '_writev')].map((spy) => spy.mockClear())
    const sent = randomBytes(256 * 1024)
    startCommand(client, session, 'cat', () => {})
    session.write(sent)
    // One for the command, and one for the eight packets of data
    expect(writes.reduce((sum, spy) => sum + spy.mock.calls.length, 0)).toBe(2)
    session.end()
    expect(sent.equals(await buffer(session))).toBe(true)
  }
  await expectCheapEcho()
  const exchanged = once(client, 'handshake')
  ;(await connected.promise).rekey()
  await exchanged
  await expectCheapEcho()
})

test('an upload stops at its limit until the server confirms data, but does not hang if the server waits for more', async () => {
  let received = 0
  const atLimit = Promise.withResolvers<void>()
  const limit = 256 * 1024
  // This server confirms nothing before half of its window is used.
  const { client, sock } = await clientOfServer((connection) => {
    connection.on('authentication', (login) => login.accept())
    connection.on('session', (accept) =>
      accept().on('exec', (start) => {
        const channel = start()
        channel.on('data', ({ length }: Buffer) => (received += length) >= limit && atLimit.resolve())
        channel.on('end', () => channel.end())
      }),
    )
  })
  client.connect({ sock, username: 'root' })
  await once(client, 'ready')
  const session = await openIdleSession(client)
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  startCommand(client, session, 'cat', () => {})
  limitUnconfirmed(client, session, limit, () => true)
  session.end(Buffer.alloc(12 * limit))
  await atLimit.promise
  // The answer to this follows all data that was sent before.
  expect(await roundTripMs(client)).toBeLessThan(Infinity)
  expect(received).toBe(limit)
  vi.runOnlyPendingTimers()
  await buffer(session)
  expect(received).toBe(12 * limit)
  const unanswered = roundTripMs(client)
  sock.destroy()
  expect([await unanswered, await roundTripMs(client)]).toEqual([Infinity, Infinity])
})

/** Starts a server, and opens a socket to it. The client has not begun its login. */
async function clientOfServer(
  serve: (connection: ssh2.Connection) => void,
): Promise<{ client: ssh2.Client; sock: Socket }> {
  const server = new ssh2.Server({ hostKeys: [hostKey().private] }, (connection) => {
    connection.on('error', () => {})
    serve(connection)
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const sock = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const client = new ssh2.Client()
  onTestFinished(() => {
    client.end()
    server.close()
  })
  return { client, sock }
}
