import { once } from 'node:events'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { createServer, type AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import ssh2 from 'ssh2'
import { expect, onTestFinished, test } from 'vitest'

import type { DeployError } from '#base/errors.ts'
import { connect } from '#host/connect.ts'
import { dropsTolerated } from '#host/ssh2/client.ts'
import type { SshTarget } from '#inventory/model.ts'
import { skipSleeps } from '../../../clock.ts'
import { hostKey } from '../ssh-server.ts'
import { sshTarget } from '../target.ts'

/** Why the login on this server fails. */
async function failure(
  server: ReturnType<typeof createServer> | ssh2.Server,
  more: Partial<SshTarget> = {},
): Promise<DeployError> {
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => void server.close())
  const { port } = server.address() as AddressInfo
  const connection = await connect(sshTarget({ port, ...more }), 'node1', {
    signal: new AbortController().signal,
    timeoutMs: 100_000,
    revealSecret: () => Promise.reject(new Error('no secret is needed')),
    confirmHostKey: async () => true,
  })
  if (connection.kind === 'connected') throw new Error('the login should fail')
  return connection.error as DeployError
}

test('a penalty of sshd for earlier failed logins is named, with the time to wait', async () => {
  skipSleeps()
  let connections = 0
  const error = await failure(
    createServer((socket) => {
      connections++
      socket.on('error', () => {}).end('Not allowed at this time\r\n')
    }),
  )
  expect(error.message).toContain('PerSourcePenalties')
  expect(error.next[0]).toContain('wait 15 seconds')
  expect(connections).toBe(dropsTolerated)
})

test('a connection that MaxStartups drops with the words of a penalty is tried again', async () => {
  skipSleeps()
  const sshd = new ssh2.Server({ hostKeys: [hostKey().private] })
  sshd.on('connection', (client) => client.on('error', () => {}).on('authentication', (login) => login.reject()))
  let connections = 0
  const error = await failure(
    createServer((socket) => {
      if (++connections > 2) sshd.injectSocket(socket)
      else socket.on('error', () => {}).end('Not allowed at this time\r\n')
    }),
  )
  expect([connections, error.code]).toEqual([3, 'ssh-login-failed'])
})

test('a server without common algorithms needs the ssh program', async () => {
  const algorithms = { kex: ['diffie-hellman-group1-sha1' as const] }
  const server = new ssh2.Server({ hostKeys: [hostKey().private], algorithms })
  server.on('connection', (client) => client.on('error', () => {}))
  const error = await failure(server)
  expect(error.answered).toContain('no matching key exchange algorithm')
  expect(error.next[0]).toContain(`transport: 'openssh'`)
})

test.each([
  [
    'Your account has expired; please contact your system administrator.',
    /^the account ana has expired$/,
    'chage -E -1 ana',
  ],
  ['maintenance until noon', /^sshd closed the connection during the login of ana$/, '/etc/nologin'],
])('a login that PAM blocks leads to its reason: %s', async (banner, message, next) => {
  const server = new ssh2.Server({ hostKeys: [hostKey().private], banner })
  server.on('connection', (client) => client.on('error', () => {}).on('authentication', () => client.end()))
  const key = join(mkdtempSync(join(tmpdir(), 'key-')), 'id')
  writeFileSync(key, hostKey().private)
  const error = await failure(server, { key: [key] })
  expect(error).toMatchObject({ message: expect.stringMatching(message), answered: banner })
  expect(error.next.join()).toContain(next)
})
