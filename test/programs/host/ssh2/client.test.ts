// Needs Linux: it runs a ProxyCommand.
import { mkdirSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'

import { describe, expect, onTestFinished, test } from 'vitest'

import { Secret } from '#base/secret.ts'
import { attempts } from '#host/attempts.ts'
import { connect } from '#host/connect.ts'
import { reach } from '#host/ssh-config/reach.ts'
import { openClient } from '#host/ssh2/client.ts'
import { hostKey, sshServer } from '../../../unit/host/ssh-server.ts'
import { temporaryFolder } from '../../../unit/steps/local-script.ts'

const key = hostKey()
const options = {
  signal: new AbortController().signal,
  timeoutMs: 600_000,
  revealSecret: async () => new Secret('sesame'),
  confirmHostKey: async () => true,
}

describe.each<[string, (file: string) => void]>([
  ['has CR as line ends', (file) => writeFileSync(file, `# hosts\r* ${key.public}\r`)],
  ['is a directory', (file) => mkdirSync(file)],
  [
    'is too large',
    (file) => {
      writeFileSync(file, '')
      truncateSync(file, 300 * 2 ** 20)
    },
  ],
])('if known_hosts %s, no connection stays open', (_, create) => {
  test.each(['directly', 'behind a jump host', 'as a jump host', 'through a ProxyCommand'])('%s', async (way) => {
    const file = join(await temporaryFolder(onTestFinished), 'known_hosts')
    create(file)
    const [host, other] = [await sshServer({ key }), await sshServer({ key })]
    const target = { ...host.target, knownHosts: [file] }
    const relay = `const socket = net.connect(${target.port}, "127.0.0.1"); process.stdin.pipe(socket).pipe(process.stdout)`
    const changes = {
      'behind a jump host': { jump: [other.target] },
      'as a jump host': { ...other.target, jump: [target] },
      'through a ProxyCommand': { proxyCommand: `'${process.execPath}' -e '${relay}'` },
    }[way]
    expect(await connect({ ...target, ...changes }, 'node1', options)).toMatchObject({
      error: { message: expect.stringContaining(file) },
    })
    await expect.poll(() => [host.seen(), host.open(), other.open()]).toEqual([1, 0, 0])
  })
})

test.each([new Error('read ECONNRESET'), undefined])(
  'a connection that ends while known_hosts is read is tried again: %s',
  async (error) => {
    const { target } = await sshServer({ key })
    const broken = new PassThrough()
    const known = { ...target, knownHosts: [join(await temporaryFolder(onTestFinished), 'known_hosts')] }
    const reachHost = async (signal: AbortSignal) =>
      broken.destroyed ? reach('node1', known, signal) : { socket: broken.destroy(error) }
    const client = await openClient('node1', known, reachHost, { ...options, ...attempts() })
    client.end()
    expect(client.hostKeys).toHaveLength(1)
  },
)
