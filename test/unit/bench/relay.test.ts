import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'

import { expect, onTestFinished, test } from 'vitest'

import { startRelay, type Relay } from '../../../bench/relay.ts'

/** Connects through a relay to a server that returns all data. */
async function echo(rttMs: number): Promise<{ relay: Relay; client: Socket }> {
  const server = createServer({ allowHalfOpen: true }, (socket) => socket.pipe(socket)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const relay = await startRelay({ address: '127.0.0.1', port }, { rttMs })
  const client = connect(relay.port, '127.0.0.1')
  await once(client, 'connect')
  onTestFinished(() => {
    client.destroy()
    relay.close()
    server.close()
  })
  return { relay, client }
}

test('an answer takes one round trip, and the first one takes another for the connection', async () => {
  const { client } = await echo(60)
  for (const least of [100, 55]) {
    const begun = performance.now()
    client.write('x')
    await once(client, 'data')
    expect(performance.now() - begun).toBeGreaterThanOrEqual(least)
  }
})

test('all data arrives in order and is counted', async () => {
  const { client, relay } = await echo(5)
  const sent = Buffer.from(Array.from({ length: 1_000_000 }, (_, index) => index % 251))
  client.end(sent)
  const chunks: Buffer[] = []
  client.on('data', (chunk: Buffer) => chunks.push(chunk))
  await once(client, 'end')
  expect(Buffer.concat(chunks).equals(sent)).toBe(true)
  expect(relay.passed).toEqual({ sent: sent.length, received: sent.length })
})
