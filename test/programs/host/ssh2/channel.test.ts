import { once } from 'node:events'
import type { AddressInfo, Socket } from 'node:net'
import { connect } from 'node:net'
import { Duplex } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'

import ssh2 from 'ssh2'
import { expect, it, onTestFinished } from 'vitest'

import { openChannel } from '#host/ssh2/channel.ts'
import type { Ssh2Client } from '#host/ssh2/client.ts'
import { nextSession } from '#host/ssh2/next-session.ts'
import { sessions } from '#host/ssh2/sessions.ts'
import { ed25519Pair } from '../../../instruments/ed25519-pair.ts'
import { sshTarget } from '../../../unit/host/target.ts'

const { signal } = new AbortController()
const attempt = { host: 'node1', target: 'root@127.0.0.1:22', what: 'test' }

interface Sshd {
  isFull?: () => boolean
  /** Does not confirm that a command was started. */
  isSilent?: boolean
}

/** Connects to a server that answers every command immediately with an exit code, but opens no session while it is full. */
async function client({ isFull = () => false, isSilent = false }: Sshd = {}): Promise<Ssh2Client> {
  const server = new ssh2.Server({ hostKeys: [ed25519Pair().private] }, (connection) => {
    connection.on('error', () => {})
    const { _protocol: protocol } = connection as unknown as { _protocol: { channelSuccess: () => void } }
    if (isSilent) protocol.channelSuccess = () => {}
    connection.on('authentication', (context) => context.accept())
    connection.on('session', (acceptSession, rejectSession) => {
      if (isFull()) return rejectSession()
      acceptSession().on('exec', (accept, _reject, { command }) => {
        const channel = accept()
        channel.exit(Number(command))
        channel.end()
      })
    })
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const socket = inBatches(connect((server.address() as AddressInfo).port, '127.0.0.1'))
  const ssh = new ssh2.Client().connect({ sock: socket, username: 'root' })
  await once(ssh, 'ready')
  onTestFinished(() => {
    ssh.end()
    server.close()
  })
  const ended = new Promise<undefined>((resolve) => {
    ssh.on('close', () => resolve(undefined))
  })
  const end = (): void => void ssh.end()
  return { target: sshTarget(), hostKeys: [], ssh, socket, ended, end, sessions: sessions(), next: nextSession(ssh) }
}

/** Passes on all data of some milliseconds as one chunk. */
function inBatches(socket: Socket): Duplex {
  let batch: Buffer[] = []
  const flush = (): void => {
    if (batch.length > 0) joined.push(Buffer.concat(batch))
    batch = []
  }
  const joined = new Duplex({
    read: () => {},
    write: (chunk: Buffer, _encoding, done) => void socket.write(chunk, done),
    final: (done) => void socket.end(done),
  })
  socket.on('data', (chunk: Buffer) => {
    if (batch.push(chunk) === 1) setTimeout(flush, 10)
  })
  socket.on('close', () => {
    flush()
    joined.push(null)
    joined.destroy()
  })
  return joined
}

it('receives an exit code that arrives together with the start of the command', async () => {
  const connected = await client()
  for (let code = 1; code <= 20; code++) {
    const process = await openChannel(connected, String(code), attempt, signal)
    process.stdout.resume()
    process.stderr.resume()
    expect(await process.ended).toEqual({ kind: 'exit', code })
    process.close()
  }
})

it('does not wait for the confirmation that a command was started', async () => {
  const process = await openChannel(await client({ isSilent: true }), '7', attempt, signal)
  process.stdout.resume()
  process.stderr.resume()
  expect(await process.ended).toEqual({ kind: 'exit', code: 7 })
})

it('opens the session of the next command early, and another one if sshd has refused that', async () => {
  let asked = 0
  const connected = await client({ isFull: () => ++asked === 2 })
  for (const seen of [2, 4, 5]) {
    const process = await openChannel(connected, '0', attempt, signal)
    process.close()
    await expect.poll(() => asked).toBe(seen)
  }
})

it('distinguishes an ended connection from a failed command', async () => {
  const connected = await client()
  connected.ssh.end()
  await connected.ended
  await expect(openChannel(connected, '0', attempt, signal)).rejects.toMatchObject({
    message: expect.stringContaining('was lost'),
  })
})

it('stops waiting for a free session after an abort', async () => {
  let asked = 0
  const connected = await client({ isFull: () => ++asked > 0 })
  const interruption = new AbortController()
  const busy = { ...connected.sessions, maySucceedSoon: () => sleep(10, true) }
  const opening = openChannel({ ...connected, sessions: busy }, '0', attempt, interruption.signal)
  opening.catch(() => {})
  await expect.poll(() => asked).toBeGreaterThan(2)
  interruption.abort(new Error('enough'))
  await expect(opening).rejects.toThrow('enough')
  const askedUntilThen = asked
  await sleep(300)
  expect(asked).toBe(askedUntilThen)
})
