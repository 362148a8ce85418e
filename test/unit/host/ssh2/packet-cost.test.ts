import { KeyObject, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect, type AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'

import ssh2 from 'ssh2'
import { expect, onTestFinished, test } from 'vitest'

import { lowerPacketCost } from '#host/ssh2/packet-cost.ts'
import { hostKey } from '../ssh-server.ts'

/** The server exchanges new keys before it answers a command, and then returns its input. */
async function echoWith(cipher: ssh2.CipherAlgorithm, sent: Buffer): Promise<{ client: object; answer: Buffer }> {
  const server = new ssh2.Server({ hostKeys: [hostKey().private] }, (connection) => {
    connection.on('error', () => {})
    connection.on('authentication', (login) => login.accept())
    connection.on('session', (open) =>
      open().on('exec', (accept) => {
        const channel = accept()
        connection.rekey(() => channel.pipe(channel))
      }),
    )
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const sock = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const client = new ssh2.Client()
  onTestFinished(() => {
    client.end()
    server.close()
  })
  lowerPacketCost(client, sock)
  await once(client.connect({ sock, username: 'root', algorithms: { cipher: [cipher] } }), 'ready')
  const rekeyed = once(client, 'handshake')
  const channel = await new Promise<ssh2.ClientChannel>((resolve) => client.exec('cat', (_, opened) => resolve(opened)))
  await rekeyed
  channel.end(sent)
  return { client, answer: await buffer(channel) }
}

test.each(['aes128-gcm@openssh.com', 'aes256-ctr', 'chacha20-poly1305@openssh.com'] as const)(
  'data arrives unchanged with %s, also after a second key exchange',
  async (cipher) => {
    const sent = randomBytes(200_000)
    expect((await echoWith(cipher, sent)).answer.equals(sent)).toBe(true)
  },
)

test('this release of ssh2 still has the keys that are replaced', async () => {
  const { client } = await echoWith('aes128-gcm@openssh.com', randomBytes(1))
  expect(client).toHaveProperty('_protocol._cipher._encKey', expect.any(KeyObject))
  expect(client).toHaveProperty('_protocol._decipher._decipherKey', expect.any(KeyObject))
})
