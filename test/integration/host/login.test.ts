import { spawn, spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { beforeAll, describe, expect, it, onTestFinished } from 'vitest'

import { connect, connectAll } from '#host/connect.ts'
import type { ConnectOptions } from '#host/connect.ts'
import { ForwardingRefused } from '#host/ssh2/forward.ts'
import type { SshTarget } from '#inventory/model.ts'
import { ed25519Pair } from '../../instruments/ed25519-pair.ts'
import {
  cutPort,
  healPorts,
  hostOutput,
  labHost,
  labReset,
  labUp,
  onHost,
  spareAddress,
  stateFiles,
} from '../../lab/lab.ts'
import { connectOptions, logIn, runOptions, target } from './lab-hosts.ts'

const folder = mkdtempSync(join(tmpdir(), 'login-'))

beforeAll(async () => {
  await labUp({ hosts: 7, bastion: true })
  await labReset(['node1', 'node2', 'node3'])
})

async function refusal(wanted: SshTarget, options: Partial<ConnectOptions> = {}): Promise<Error> {
  const connection = await connect(wanted, 'node', connectOptions(options))
  if (connection.kind === 'unreachable') return connection.error
  connection.host.close()
  throw new Error('the login succeeded')
}

describe('commands run as root', () => {
  it.each(['root', 'deploy', 'ops'] as const)('with the user %s, in one SSH command each', async (user) => {
    const host = await logIn(target('node1', user), onTestFinished)
    const { blocks } = await host.run([{ text: 'id -u; echo "$1"', args: ["it's"] }], runOptions())
    expect(blocks).toEqual([{ code: 0, stdout: `0\nit's\n` }])
    expect(host.cost.commands).toBe(1)
    expect(host.target).toBe(`${user}@${labHost('node1').address}:22`)
  })

  it.each(['root', 'deploy', 'ops'] as const)('with the user %s and the installed ssh', async (user) => {
    const host = await logIn(target('node1', user, { transport: 'openssh' }), onTestFinished)
    expect((await host.run([{ text: 'id -u' }], runOptions())).blocks).toEqual([{ code: 0, stdout: '0\n' }])
    expect(host.cost.commands).toBe(1)
  })

  it('over IPv6', async () => {
    const host = await logIn(target('node1', 'root', { host: labHost('node1').address6 }), onTestFinished)
    expect((await host.run([{ text: 'hostname' }], runOptions())).blocks[0]?.stdout).toBe('node1\n')
  })

  it('even if the login shell prints text or is another shell', async () => {
    await hostOutput('node1', 'useradd -m -s /bin/dash -G sudo chatty; install -d -m 700 -o chatty /home/chatty/.ssh')
    onTestFinished(async () => void (await onHost('node1', 'userdel -rf chatty')))
    await hostOutput(
      'node1',
      'echo "chatty ALL=(ALL) NOPASSWD: ALL" >/etc/sudoers.d/chatty; cp /root/.ssh/authorized_keys /home/chatty/.ssh; chown -R chatty: /home/chatty',
    )
    const chatty = target('node1', 'deploy', { user: 'chatty' })
    for (const shell of ['/bin/dash', '/bin/bash']) {
      await hostOutput(
        'node1',
        `usermod -s ${shell} chatty; echo 'echo Welcome; printf no-newline; PATH=/nowhere; echo note >&2' >/home/chatty/.bashrc`,
      )
      const host = await logIn(chatty, onTestFinished)
      if (shell === '/bin/bash') {
        // This PATH has no sh. The result must be an error with the output of the shell, not a hang.
        await expect(host.run([{ text: ':' }], runOptions())).rejects.toMatchObject({
          answered: expect.stringContaining('Welcome'),
        })
        await hostOutput('node1', `echo 'echo Welcome; printf no-newline; echo note >&2' >/home/chatty/.bashrc`)
      }
      expect((await host.run([{ text: 'echo ours' }], runOptions())).blocks).toEqual([{ code: 0, stdout: 'ours\n' }])
    }
  })
})

describe('sudo', () => {
  it('gets no password if it does not ask for one', async () => {
    // The shell would run a password that is left on stdin.
    const password = { from: 'env', name: 'touch /run/password-was-run' } as const
    const host = await logIn(target('node1', 'deploy', { sudo: { password } }), onTestFinished)
    const { blocks } = await host.run([{ text: 'id -u; ls /run/password-was-run || echo not run' }], runOptions())
    expect(blocks[0]?.stdout).toBe('0\nnot run\n')
  })

  it('gets a wrong password only once', async () => {
    const before = Number(
      await hostOutput(
        'node1',
        'journalctl --no-pager -q | grep -c "sudo.*authentication failure\\|sudo.*incorrect password" || :',
      ),
    )
    const password = { from: 'env', name: 'wrong' } as const
    const host = await logIn(target('node1', 'ops', { sudo: { password } }), onTestFinished)
    await expect(host.run([{ text: ':' }], runOptions())).rejects.toMatchObject({
      message: 'sudo refused the password',
      tried: 'sudo as ops, once',
    })
    const after = Number(
      await hostOutput(
        'node1',
        'sleep 0.5; journalctl --no-pager -q | grep -c "sudo.*authentication failure\\|sudo.*incorrect password" || :',
      ),
    )
    expect(after - before).toBeLessThanOrEqual(2)
  })

  it('gets a wrong password on only one of six hosts', async () => {
    const nodes = ['node1', 'node2', 'node3', 'node4', 'node5', 'node6'] as const
    const failures =
      'journalctl --no-pager -q | grep -c "sudo.*incorrect password attempt\\|sudo.*authentication failure" || :'
    const counted = async (): Promise<number[]> =>
      Promise.all(nodes.map(async (name) => Number(await hostOutput(name, `sleep 0.5; ${failures}`))))
    const before = await counted()
    const sudo = { password: { from: 'env', name: 'wrong' } } as const
    const targets = new Map(nodes.map((name) => [name, target(name, 'ops', { sudo })]))
    const connections = await connectAll(targets, { ...connectOptions(), concurrency: 10 })
    const hosts = [...connections.values()].flatMap((one) => (one.kind === 'connected' ? [one.host] : []))
    const ran = await Promise.allSettled(hosts.map((host) => host.run([{ text: ':' }], runOptions())))
    for (const host of hosts) host.close()
    expect(ran.map(({ status }) => status)).toEqual(Array(nodes.length).fill('rejected'))
    const after = await counted()
    expect(nodes.filter((_, at) => after[at] !== before[at])).toHaveLength(1)
  })

  it.each([
    ['asks for a password, but has none', 'ops', {}, ':', 'sudo asks for a password'],
    ['does not know the user', 'ops', target('node1', 'ops').sudo, 'gpasswd -d ops sudo', 'the user is not in sudoers'],
    [
      'wants a terminal',
      'deploy',
      {},
      'echo "Defaults:deploy requiretty" >/etc/sudoers.d/zz',
      'sudo requires a terminal (requiretty)',
    ],
    ['is missing', 'deploy', {}, 'mv /usr/bin/sudo /usr/bin/sudo.away', 'sudo was not found on the host'],
  ] as const)('that %s is reported as an error', async (_, user, sudo, prepare, message) => {
    onTestFinished(async () => {
      await onHost('node1', 'gpasswd -a ops sudo; mv /usr/bin/sudo.away /usr/bin/sudo; rm -f /etc/sudoers.d/zz')
    })
    await hostOutput('node1', prepare)
    const host = await logIn(target('node1', user, { sudo }), onTestFinished)
    await expect(host.run([{ text: ':' }], runOptions())).rejects.toMatchObject({ message, host: 'node' })
  })
})

describe('behind a bastion', () => {
  const through = { jump: [target('bastion', 'deploy')] }

  it('all nodes share one connection, which is closed with the last of them', async () => {
    const sessions = async (): Promise<string> =>
      (await onHost('bastion', 'ps -eo args | grep -c "^sshd: deploy \\[priv\\]"')).stdout.trim()
    const before = await sessions()
    const targets = new Map((['node1', 'node2', 'node7'] as const).map((name) => [name, target(name, 'root', through)]))
    const connections = await connectAll(targets, { ...connectOptions(), concurrency: 10 })
    const hosts = [...connections.values()].flatMap((connection) =>
      connection.kind === 'connected' ? [connection.host] : [],
    )
    const names = await Promise.all(
      hosts.map(async (host) => (await host.run([{ text: 'hostname' }], runOptions())).blocks[0]?.stdout),
    )
    expect(names).toEqual(['node1\n', 'node2\n', 'node7\n'])
    expect(Number(await sessions()) - Number(before)).toBe(1)
    hosts[0]?.close()
    expect((await hosts[2]?.run([{ text: 'hostname' }], runOptions()))?.blocks[0]?.stdout).toBe('node7\n')
    for (const host of hosts) host.close()
    await expect.poll(sessions, { timeout: 5000 }).toBe(before)
  })

  it('an unreachable jump host is named', async () => {
    const jump = [target('bastion', 'root', { port: 2323 })]
    expect(await refusal(target('node7', 'root', { jump }))).toMatchObject({
      host: expect.stringContaining(`jump host ${labHost('bastion').address}`),
      answered: 'ECONNREFUSED',
    })
  })

  it('a jump host that forbids forwarding is reported', async () => {
    const jump = [target('node6')]
    expect(await refusal(target('node1', 'root', { jump }))).toBeInstanceOf(ForwardingRefused)
  })
})

describe('dial', () => {
  const { signal } = new AbortController()

  it('connects from the host', async () => {
    const host = await logIn(target('node1'), onTestFinished)
    const socket = await host.dial('127.0.0.1', 22, signal)
    const [banner] = (await socket.take(1).toArray()) as Buffer[]
    expect(banner?.toString()).toMatch(/^SSH-2.0-/)
    await expect(host.dial('127.0.0.1', 4, signal)).rejects.not.toBeInstanceOf(ForwardingRefused)
  })

  it('rejects with ForwardingRefused if sshd forbids forwarding', async () => {
    const host = await logIn(target('node6'), onTestFinished)
    await expect(host.dial('127.0.0.1', 22, signal)).rejects.toBeInstanceOf(ForwardingRefused)
  })
})

describe('a failed login reports', () => {
  it.each([
    ['a name that DNS cannot resolve', { host: 'nosuch.invalid' }, { message: expect.stringContaining('DNS') }],
    ['a port without a server', { port: 2323 }, { answered: 'ECONNREFUSED', host: 'node' }],
    ['a host that does not exist', { host: spareAddress(99) }, { message: expect.stringMatching(/no (route|answer)/) }],
    [
      'an unknown user',
      { user: 'nobody-here' },
      { tried: expect.stringContaining('key '), answered: expect.stringContaining('publickey') },
    ],
  ])('%s', async (_, more, facts) => {
    expect(await refusal(target('node1', 'root', more), { timeoutMs: 6000 })).toMatchObject({ exitCode: 1, ...facts })
  })

  it('a host that does not answer within the given time', async () => {
    onTestFinished(() => healPorts('node3'))
    await cutPort('node3', 22, 'in')
    const startedMs = performance.now()
    expect(await refusal(target('node3'), { timeoutMs: 1000 })).toMatchObject({
      message: expect.stringContaining('no answer within 1 s from '),
    })
    expect(performance.now() - startedMs).toBeLessThan(3000)
  })

  it('all keys that are not authorized, encrypted, missing or unsupported', async () => {
    const stranger = ed25519Pair()
    const encrypted = ed25519Pair('', {
      passphrase: 'sesame',
      cipher: 'aes256-ctr',
      rounds: 4,
    })
    writeFileSync(join(folder, 'stranger'), stranger.private)
    writeFileSync(join(folder, 'encrypted'), encrypted.private)
    writeFileSync(join(folder, 'fido'), 'sk-ssh-ed25519@openssh.com AAAA\n')
    const key = ['missing', 'encrypted', 'fido', 'stranger'].map((name) => join(folder, name))
    expect(await refusal(target('node1', 'root', { key, password: { from: 'env', name: 'wrong' } }))).toMatchObject({
      tried: expect.stringMatching(
        /missing: no such file.*encrypted, but `passphrase`.*FIDO key.*stranger \(ssh-ed25519\).*password/s,
      ),
      next: expect.arrayContaining([expect.stringContaining('ssh.passphrase')]),
    })
  })

  it('an aborted run', async () => {
    const signal = AbortSignal.abort()
    await expect(connect(target('node1'), 'node1', connectOptions({ signal }))).rejects.toThrow(/abort/)
  })
})

it('an encrypted key works with its passphrase', async () => {
  const key = ed25519Pair('', { passphrase: 'sesame', cipher: 'aes256-ctr', rounds: 4 })
  const file = join(folder, 'opened')
  writeFileSync(file, key.private)
  await hostOutput('node2', `echo '${key.public}' >>/root/.ssh/authorized_keys`)
  onTestFinished(async () => void (await onHost('node2', `sed -i '$d' /root/.ssh/authorized_keys`)))
  const opened = target('node2', 'root', { key: [file], passphrase: { from: 'env', name: 'sesame' } })
  await logIn(opened, onTestFinished)
  expect(await refusal({ ...opened, passphrase: { from: 'env', name: 'wrong' } })).toMatchObject({
    tried: expect.stringContaining('the passphrase is wrong'),
  })
})

it.skipIf(spawnSync('ssh-agent', ['-k']).error !== undefined)('a key of an SSH agent works', async () => {
  const agent = join(folder, 'agent')
  const process = spawn('ssh-agent', ['-D', '-a', agent], { stdio: 'ignore' })
  onTestFinished(() => void process.kill())
  await expect
    .poll(() => spawnSync('ssh-add', [stateFiles.key], { env: { SSH_AUTH_SOCK: agent, PATH: '/usr/bin' } }).status)
    .toBe(0)
  const host = await logIn(target('node1', 'root', { key: [], agent }), onTestFinished)
  expect(host.target).toContain('root@')
})

describe('host keys', () => {
  const knownHosts = join(folder, 'known_hosts')

  it('an unknown key is refused with exit code 3 unless the user accepts it, which adds it to known_hosts', async () => {
    const unknown = target('node1', 'root', { knownHosts: [knownHosts] })
    const shown = (await hostOutput('node1', 'ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub')).split(' ')[1]
    expect(await refusal(unknown)).toMatchObject({ exitCode: 3, message: expect.stringContaining(shown ?? '?') })
    const asked: string[][] = []
    await logIn(unknown, onTestFinished, { confirmHostKey: async (...what) => asked.push(what) > 0 })
    expect(asked).toEqual([[unknown.host, shown, 'ssh-ed25519']])
    await logIn(unknown, onTestFinished)
  })

  it('a changed key is refused with the file and the line of the known one', async () => {
    const other = ed25519Pair().public
    writeFileSync(join(folder, 'changed'), `# a comment\n${labHost('node1').address} ${other}\n`)
    const changed = target('node1', 'root', { knownHosts: [join(folder, 'changed'), stateFiles.knownHosts] })
    // A wrong key is ignored if another file has the right one.
    await logIn(changed, onTestFinished)
    expect(
      await refusal({ ...changed, knownHosts: [join(folder, 'changed')] }, { confirmHostKey: async () => true }),
    ).toMatchObject({
      exitCode: 3,
      answered: expect.stringContaining(`${join(folder, 'changed')}:2`),
    })
    expect(readFileSync(join(folder, 'changed'), 'utf8')).toContain(other)
  })
})

it('many logins to one sshd at once succeed, although it drops some connections (MaxStartups)', async () => {
  const targets = new Map(Array.from({ length: 30 }, (_, index) => [`n${index}`, target('node1')]))
  const connections = [
    ...(await connectAll(targets, { ...connectOptions({ timeoutMs: 20_000 }), concurrency: 30 })).values(),
  ]
  for (const connection of connections) if (connection.kind === 'connected') connection.host.close()
  expect(connections.filter((connection) => connection.kind === 'unreachable')).toEqual([])
})
