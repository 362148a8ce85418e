import { once } from 'node:events'
import { connect, type AddressInfo } from 'node:net'

import ssh2 from 'ssh2'
import { expect, onTestFinished, test } from 'vitest'

import { saveRoundTrips } from '#host/ssh2/login-round-trips.ts'
import { hostKey } from '../ssh-server.ts'

const rsa = ssh2.utils.generateKeyPairSync('rsa', { bits: 2048 })

test.each([
  ['Ed25519', hostKey()],
  ['RSA', rsa],
])('a login with a key of type %s signs at once, and does not wait for the start of authentication', async (_, key) => {
  const authorized = ssh2.utils.parseKey(key.private) as ssh2.ParsedKey
  const attempts: string[] = []
  const server = new ssh2.Server({ hostKeys: [hostKey().private] }, (connection) => {
    const { _protocol: protocol } = connection as unknown as { _protocol: { serviceAccept: () => void } }
    protocol.serviceAccept = () => {}
    connection.on('error', () => {})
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
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const sock = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const client = new ssh2.Client()
  onTestFinished(() => {
    client.end()
    server.close()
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
