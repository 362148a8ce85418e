import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, writeFileSync, appendFileSync, readFileSync, chmodSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { connect as netConnect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { describe, expect, it, onTestFinished } from 'vitest'

import { Secret } from '#base/secret.ts'
import type { ConnectOptions } from '#host/connect.ts'
import { connect, connectAll } from '#host/connect.ts'
import type { Host, RunOptions } from '#host/host.ts'
import type { SshTarget } from '#inventory/model.ts'
import { hasSshd, loopbackSshd as realSshd, unauthorizedKey } from './loopback-sshd.ts'

function options(more: Partial<ConnectOptions> = {}): ConnectOptions {
  return {
    signal: new AbortController().signal,
    timeoutMs: 15_000,
    revealSecret: async (source) => new Secret(source.from === 'env' ? source.name : ''),
    ...more,
  }
}

async function logIn(target: SshTarget, more: Partial<ConnectOptions> = {}): Promise<Host> {
  const connection = await connect(target, 'node1', options(more))
  if (connection.kind === 'unreachable') throw connection.error
  onTestFinished(() => connection.host.close())
  return connection.host
}

function run(host: Host, text: string, more: Partial<RunOptions> = {}) {
  const signal = new AbortController().signal
  return host.run([{ text }], { what: 'test', signal, timeoutMs: 20_000, ...more })
}

/** Starts an agent with these key files. */
async function agent(files: readonly string[]): Promise<string> {
  const socket = join(mkdtempSync(join(tmpdir(), 'agent-')), 'socket')
  const process = spawn('ssh-agent', ['-D', '-a', socket], { stdio: 'ignore' })
  onTestFinished(() => void process.kill())
  const add = () => spawnSync('ssh-add', ['-q', ...files], { env: { SSH_AUTH_SOCK: socket, PATH: '/usr/bin:/bin' } })
  await expect.poll(() => add().status, { timeout: 5000 }).toBe(0)
  return socket
}

describe.runIf(hasSshd).each(['ssh2', 'openssh'] as const)('a real sshd, with transport %s', (transport) => {
  const byLibrary = transport === 'ssh2'
  async function loopbackSshd(...lines: string[]) {
    const { target, ...sshd } = await realSshd(...lines)
    return { ...sshd, target: { ...target, transport } }
  }

  it('accepts a key and runs a script', async () => {
    const { target } = await loopbackSshd()
    expect((await run(await logIn(target), 'echo "$((6 * 7))"')).blocks).toEqual([{ code: 0, stdout: '42\n' }])
  })

  if (byLibrary)
    it('keeps the connection if sshd renews the keys during a transfer', async () => {
      const { target } = await loopbackSshd('RekeyLimit 64K')
      const host = await logIn(target)
      const outputs = await Promise.all([1, 2, 3].map(() => run(host, 'seq 600000', { timeoutMs: 120_000 })))
      expect(outputs.map(({ blocks }) => blocks[0]?.stdout.slice(-7))).toEqual(['600000\n', '600000\n', '600000\n'])
    })

  describe('with an agent', () => {
    it('the configured key is tried first, even if the agent has ten keys', async () => {
      const { target, folder } = await loopbackSshd('MaxAuthTries 2')
      const strangers = Array.from({ length: 9 }, (_, index) => unauthorizedKey(folder, `stranger${index}`))
      const socket = await agent([...strangers, join(folder, 'key')])
      await logIn({ ...target, key: [join(folder, 'key.pub')], agent: socket })
    })

    if (byLibrary)
      it('only as many keys are offered as sshd accepts, and the error reports how many others there are', async () => {
        const { target, folder, log } = await loopbackSshd()
        const strangers = Array.from({ length: 9 }, (_, index) => unauthorizedKey(folder, `stranger${index}`))
        const connection = await connect({ ...target, key: [], agent: await agent(strangers) }, 'node1', options())
        expect(connection).toMatchObject({
          error: {
            tried: expect.stringMatching(/4 more keys not offered.*ssh\.key; key "\S*stranger0" of the agent/),
          },
        })
        await expect.poll(log).toMatch(/(Connection (closed|reset) by|Disconnected from) authenticating user/)
        expect(log()).not.toContain('Too many authentication failures')
      })

    it('with IdentitiesOnly only the configured keys are offered', async () => {
      const { target, folder } = await loopbackSshd()
      const socket = await agent([unauthorizedKey(folder, 'stranger'), join(folder, 'key')])
      const named = { ...target, key: [join(folder, 'stranger')], agent: socket, identitiesOnly: true as const }
      expect(await connect(named, 'node1', options())).toMatchObject({
        error: byLibrary
          ? { tried: expect.stringContaining('1 key not offered, because IdentitiesOnly is set') }
          : { answered: expect.stringContaining('Permission denied (publickey') },
      })
      await logIn({ ...named, key: [join(folder, 'key')] })
    })

    it('no passphrase is needed for a key in the agent', async () => {
      const { target, folder } = await loopbackSshd()
      const key = join(folder, 'key')
      const socket = await agent([key])
      spawnSync('ssh-keygen', ['-q', '-p', '-P', '', '-N', 'sesame', '-f', key])
      const revealSecret = () => Promise.reject(new Error('nothing is to be asked'))
      const passphrase = byLibrary ? { passphrase: { from: 'env', name: 'sesame' } as const } : {}
      await logIn({ ...target, agent: socket, ...passphrase }, { revealSecret })
      // Without the agent the passphrase is needed.
      if (byLibrary) return void (await logIn({ ...target, ...passphrase }))
      const asked: string[] = []
      const askPerson = async (question: string) => new Secret(asked.push(question) > 0 ? 'sesame' : '')
      await logIn(target, { askPerson })
      expect(asked).toEqual([`node1: Enter passphrase for key '${key}'`])
    })

    it('an unreachable agent is reported, and the key file works without it', async () => {
      const { target } = await loopbackSshd()
      await logIn({ ...target, agent: '/nowhere/agent' })
      if (!byLibrary) return
      expect(await connect({ ...target, key: [], agent: '/nowhere/agent' }, 'node1', options())).toMatchObject({
        error: { tried: expect.stringContaining('agent /nowhere/agent: connect ENOENT') },
      })
    })

    it('both factors may be keys', async () => {
      const { target, folder, authorized } = await loopbackSshd('AuthenticationMethods publickey,publickey')
      const second = unauthorizedKey(folder, 'second')
      appendFileSync(authorized, readFileSync(`${second}.pub`))
      await logIn({ ...target, key: [], agent: await agent([join(folder, 'key'), second]) })
      await logIn({ ...target, key: [join(folder, 'key'), second] })
    })
  })

  it('the first authorized key is used, whatever its type', async () => {
    const { target, folder, authorized } = await loopbackSshd()
    const types = ['rsa', 'ecdsa', 'ed25519']
    for (const type of types) {
      const file = join(folder, `id_${type}`)
      spawnSync('ssh-keygen', ['-q', '-t', type, '-N', '', '-f', file])
      writeFileSync(authorized, readFileSync(`${file}.pub`))
      await logIn({
        ...target,
        key: types.map((name) => join(folder, `id_${name}`)).filter((_, at) => at <= types.indexOf(type)),
      })
    }
  })

  describe('through a ProxyCommand', () => {
    const relay = `${process.execPath} -e 'const s = net.connect(process.argv[2], process.argv[1]); process.stdin.pipe(s).pipe(process.stdout)'`

    it('works from the OpenSSH configuration with Include and Match', async () => {
      const { target, folder } = await loopbackSshd()
      writeFileSync(join(folder, 'included'), `Match user ${target.user}\n  ProxyCommand ${relay} 127.0.0.1 %p\n`)
      writeFileSync(
        join(folder, 'config_'),
        `Include ${folder}/included\nHost behind\n  HostName unreachable.invalid\n  HostKeyAlias [127.0.0.1]:${target.port}\n`,
      )
      const behind = { ...target, host: 'behind', config: join(folder, 'config_'), defaulted: ['jump' as const] }
      expect((await run(await logIn(behind), 'echo in')).blocks[0]?.stdout).toBe('in\n')
      // The ProxyCommand applies only to this user.
      expect(await connect({ ...behind, user: 'nobody-else' }, 'node1', options())).toMatchObject({
        error: { message: expect.stringContaining('the name is not known to DNS: ') },
      })
    })

    it('reports a command that cannot be run, with its output', async () => {
      const { target } = await loopbackSshd()
      const broken = { ...target, proxyCommand: 'nosuchprogram %h %p' }
      expect(await connect(broken, 'node1', options())).toMatchObject({
        error: byLibrary
          ? { tried: `nosuchprogram 127.0.0.1 ${target.port}`, answered: expect.stringContaining('exit code 127') }
          : { answered: expect.stringMatching(/nosuchprogram: (command )?not found/) },
      })
    })

    it('runs no code from a host name', async () => {
      const { target, folder } = await loopbackSshd()
      const made = join(folder, 'made')
      for (const host of [`$(touch ${made})`, `\`touch ${made}\``, `a;touch ${made}`, '-oProxyCommand=x', "a'b"])
        expect(await connect({ ...target, host, proxyCommand: 'echo %h' }, 'node1', options())).toMatchObject({
          error: { exitCode: 2 },
        })
      expect(spawnSync('test', ['-e', made]).status).toBe(1)
    })

    it('ends with the connection', async () => {
      const { target, folder } = await loopbackSshd()
      const pid = join(folder, 'pid')
      const command = join(folder, 'relay')
      writeFileSync(command, `#!/bin/sh\necho $$ >${pid}\nexec ${relay} "$@"\n`)
      chmodSync(command, 0o755)
      const host = await logIn({ ...target, proxyCommand: `${command} %h %p` })
      const number = Number(readFileSync(pid, 'utf8'))
      expect(() => process.kill(number, 0)).not.toThrow()
      host.close()
      await expect.poll(() => spawnSync('kill', ['-0', String(number)]).status, { timeout: 5000 }).not.toBe(0)
    })
  })

  describe('host keys', () => {
    it.each(['rsa', 'ecdsa', 'ed25519'])('one known key of several types is enough (%s)', async (type) => {
      const { target, folder } = await sshdOfAllTypes()
      const known = join(folder, `known_${type}`)
      writeFileSync(known, `[127.0.0.1]:${target.port} ${readFileSync(join(folder, `host_${type}.pub`), 'utf8')}`)
      await logIn({ ...target, knownHosts: [known] })
      // Many systems store hashed host names.
      spawnSync('ssh-keygen', ['-q', '-H', '-f', known])
      expect(readFileSync(known, 'utf8')).toMatch(/^\|1\|/)
      await logIn({ ...target, knownHosts: [known] })
    })

    it('a revoked, changed, unknown or CA-signed key is refused, and the error says what to do', async () => {
      const { target, folder } = await sshdOfAllTypes()
      const at = `[127.0.0.1]:${target.port}`
      const key = readFileSync(join(folder, 'host_ed25519.pub'), 'utf8')
      const other = readFileSync(`${unauthorizedKey(folder, 'other')}.pub`, 'utf8')
      const known = join(folder, 'known')
      for (const [text, message, next] of [
        [`@revoked * ${key}`, /revoked/, /ask the person/],
        [`${at} ${other}`, /CHANGED/, /ssh-keygen -R/],
        ...(byLibrary
          ? ([[`@cert-authority * ${other}`, /certificate authority/, /transport: 'openssh'/]] as const)
          : []),
        ['', /not known/, /--accept-new-host-keys/],
      ] as const) {
        writeFileSync(known, text)
        expect(await connect({ ...target, knownHosts: [known] }, 'node1', options())).toMatchObject({
          error: {
            exitCode: 3,
            message: expect.stringMatching(message),
            next: expect.arrayContaining([expect.stringMatching(next)]),
          },
        })
      }
    })

    async function sshdOfAllTypes() {
      const keys = mkdtempSync(join(tmpdir(), 'host-keys-'))
      const types = ['rsa', 'ecdsa', 'ed25519']
      for (const type of types) spawnSync('ssh-keygen', ['-q', '-t', type, '-N', '', '-f', join(keys, `host_${type}`)])
      const sshd = await loopbackSshd(...types.map((type) => `HostKey ${join(keys, `host_${type}`)}`))
      return { ...sshd, folder: keys }
    }
  })

  if (byLibrary)
    it('causes an error that recommends the installed ssh if it accepts only user certificates', async () => {
      const { target, folder, authorized } = await loopbackSshd()
      writeFileSync(authorized, `cert-authority ${readFileSync(join(folder, 'host.pub'), 'utf8')}`)
      spawnSync('ssh-keygen', [
        '-q',
        '-s',
        join(folder, 'host'),
        '-I',
        'ana',
        '-n',
        target.user,
        join(folder, 'key.pub'),
      ])
      expect(await connect(target, 'node1', options())).toMatchObject({
        error: {
          next: expect.arrayContaining([expect.stringMatching(/key-cert.pub was not used.*transport: 'openssh'/)]),
        },
      })
    })

  describe('with unexpected output', () => {
    it.each(['fish', 'tcsh', 'csh', 'bash', 'dash'].filter((name) => spawnSync(name, ['-c', 'true']).status === 0))(
      'works with the login shell %s, a PATH without sbin and a profile that prints text',
      async (shell) => {
        const profile = 'echo Welcome; printf no-newline; echo note >&2'
        const talk = shell === 'fish' || shell.endsWith('csh') ? 'echo Welcome' : profile
        const { target } = await loopbackSshd(
          `ForceCommand ${shell} -c "${talk}; $SSH_ORIGINAL_COMMAND"`,
          'SetEnv PATH=/usr/bin:/bin',
        )
        const host = await logIn(target)
        const { blocks } = await run(host, 'case $PATH in */usr/sbin:*) echo sbin ;; esac')
        expect(blocks).toEqual([{ code: 0, stdout: 'sbin\n' }])
      },
    )

    it('accepts a long banner, and reports one that is too long for ssh2', async () => {
      const banner = join(mkdtempSync(join(tmpdir(), 'banner-')), 'banner')
      const { target } = await loopbackSshd(`Banner ${banner}`)
      writeFileSync(banner, 'Authorized use only.\n'.repeat(1000))
      await logIn(target)
      writeFileSync(banner, 'x'.repeat(100_000))
      if (byLibrary)
        expect(await connect(target, 'node1', options())).toMatchObject({
          error: { next: [expect.stringContaining('Banner')] },
        })
      else await logIn(target)
      // sshd ends every login with such a long banner, also with OpenSSH.
      writeFileSync(banner, 'x'.repeat(2 ** 20))
      expect(await connect(target, 'node1', options({ timeoutMs: 60_000 }))).toMatchObject({
        error: { message: expect.stringContaining('closed the connection during the login') },
      })
    })

    it('skips a megabyte of output before the script begins', async () => {
      const { target } = await loopbackSshd(
        `ForceCommand head -c 1048576 /dev/zero | tr "\\0" x; eval "$SSH_ORIGINAL_COMMAND"`,
      )
      expect((await run(await logIn(target), 'echo ours')).blocks).toEqual([{ code: 0, stdout: 'ours\n' }])
    })
  })

  it('needs only two sessions for the lock and one command after the other', async () => {
    const { target, folder } = await loopbackSshd('MaxSessions 2')
    const host = await logIn(target)
    const fence = { dir: join(folder, 'lock'), token: 'ana', holder: 'ana' }
    const signal = new AbortController().signal
    const lock = await host.lock(fence, [{ text: 'echo locked' }], { what: 'lock', signal, timeoutMs: 20_000 })
    expect(lock.kind).toBe('locked')
    for (let count = 0; count < 10; count++)
      expect((await run(host, `echo ${count}`, { fence })).blocks[0]?.stdout).toBe(`${count}\n`)
    // Two simultaneous commands run one after the other.
    const both = await Promise.all(['one', 'two'].map((word) => run(host, `sleep 0.3; echo ${word}`, { fence })))
    expect(both.map(({ blocks }) => blocks[0]?.stdout)).toEqual(['one\n', 'two\n'])
    if (lock.kind === 'locked') await lock.release()
  })

  it('causes an error that names MaxSessions if it allows only one session', async () => {
    const { target, folder } = await loopbackSshd('MaxSessions 1')
    const host = await logIn(target)
    const fence = { dir: join(folder, 'lock'), token: 'ana', holder: 'ana' }
    const signal = new AbortController().signal
    await host.lock(fence, [], { what: 'lock', signal, timeoutMs: 20_000 })
    await expect(run(host, ':', { fence })).rejects.toMatchObject({ next: [expect.stringContaining('MaxSessions')] })
  })

  it('accepts many simultaneous logins, even if MaxStartups drops some at first', async () => {
    const { target } = await loopbackSshd('MaxStartups 3:50:6')
    const targets = new Map(Array.from({ length: 12 }, (_, index) => [`node${index}`, target]))
    const connections = [...(await connectAll(targets, { ...options(), concurrency: 12 })).values()]
    for (const connection of connections) if (connection.kind === 'connected') connection.host.close()
    expect(connections.filter(({ kind }) => kind === 'unreachable')).toEqual([])
  })

  it('keeps a connection with keep-alive messages if it ends idle ones', async () => {
    const { target } = await loopbackSshd('ClientAliveInterval 1', 'ClientAliveCountMax 1')
    const host = await logIn(target)
    await sleep(4000)
    expect((await run(host, 'echo still here')).blocks[0]?.stdout).toBe('still here\n')
  })

  it('regularly gets a keep-alive message, because firewalls may drop idle connections', async () => {
    const { target } = await loopbackSshd()
    let lastMs = 0
    const relay = createServer((client) => {
      const server = netConnect(target.port, '127.0.0.1')
      client
        .on('data', () => (lastMs = performance.now()))
        .pipe(server)
        .pipe(client)
      for (const socket of [client, server]) socket.on('error', () => {})
    }).listen(0, '127.0.0.1')
    await once(relay, 'listening')
    onTestFinished(() => void relay.close())
    const { port } = relay.address() as AddressInfo
    await logIn({ ...target, port, hostKeyAlias: `[127.0.0.1]:${target.port}` })
    const idleMs = performance.now()
    await expect.poll(() => lastMs - idleMs, { timeout: 20_000 }).toBeGreaterThan(5000)
  })

  it('is reachable through a jump host, and one that forbids forwarding is reported', async () => {
    const [jump, { target }] = await Promise.all([loopbackSshd(), loopbackSshd()])
    expect((await run(await logIn({ ...target, jump: [jump.target] }), 'echo in')).blocks[0]?.stdout).toBe('in\n')
    const closed = await loopbackSshd('AllowTcpForwarding no')
    expect(await connect({ ...target, jump: [closed.target] }, 'node1', options())).toMatchObject({
      error: {
        message: expect.stringContaining('does not forward'),
        next: [expect.stringContaining('AllowTcpForwarding')],
      },
    })
  })

  it('is reachable through a chain of jump hosts', async () => {
    const [first, second, { target }] = await Promise.all([loopbackSshd(), loopbackSshd(), loopbackSshd()])
    const host = await logIn({ ...target, jump: [first.target, second.target] })
    expect((await run(host, 'echo in')).blocks[0]?.stdout).toBe('in\n')
    expect(first.log()).toContain('Accepted publickey')
    expect(second.log()).toContain('Accepted publickey')
  })
})
