import { once } from 'node:events'
import { connect as dial, createServer, type AddressInfo, type Socket } from 'node:net'

import { expect, it, onTestFinished, vi } from 'vitest'

import { Secret } from '#base/secret.ts'
import { connect } from '#host/connect.ts'
import { stopClock } from '../../clock.ts'
import { hostKey, sshServer } from '../../unit/host/ssh-server.ts'

/** A connection that can be interrupted silently: afterwards no data passes, but neither side is notified. */
async function wireTo(port: number): Promise<{ port: number; cut(): void }> {
  const ends: Socket[] = []
  const server = createServer({ allowHalfOpen: true }, (near) => {
    const far = dial({ port, host: '127.0.0.1', allowHalfOpen: true })
    for (const end of [near, far]) ends.push(end.on('error', () => {}))
    near.pipe(far).pipe(near)
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => {
    for (const end of ends) end.destroy()
    server.close()
  })
  return {
    port: (server.address() as AddressInfo).port,
    cut: () => {
      for (const end of ends) end.unpipe().pause()
    },
  }
}

it('the controller can close a connection to a host that no longer answers', async () => {
  const { target } = await sshServer({ key: hostKey() })
  const wire = await wireTo(target.port)
  const connection = await connect({ ...target, port: wire.port }, 'node1', {
    signal: new AbortController().signal,
    timeoutMs: 100_000,
    revealSecret: async () => new Secret('sesame'),
    confirmHostKey: async () => true,
  })
  if (connection.kind === 'unreachable') throw connection.error
  wire.cut()
  stopClock()
  connection.host.close()
  vi.advanceTimersByTime(10_000)
  await expect(Promise.resolve(connection.host.ended).then(() => 'ended')).resolves.toBe('ended')
})
