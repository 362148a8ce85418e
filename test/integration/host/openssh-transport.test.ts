import { spawn, spawnSync } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer, type AddressInfo, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'

import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'

import { Secret } from '#base/secret.ts'
import { attempts } from '#host/attempts.ts'
import type { PasswordOutcome, Turn } from '#host/auth/first-tries.ts'
import type { ConnectOptions } from '#host/connect.ts'
import { connect, connectAll } from '#host/connect.ts'
import type { Connection, Host } from '#host/host.ts'
import { openSshTransport } from '#host/openssh/transport.ts'
import { ForwardingRefused } from '#host/ssh2/forward.ts'
import type { SshTarget } from '#inventory/model.ts'
import { hasSshd, loopbackSshd as realSshd, unauthorizedKey } from './loopback-sshd.ts'

const never = new AbortController().signal

/** Lists the private directories of ssh masters. TMPDIR is a directory of this test. */
let folders: () => string[] = () => []
beforeEach(() => {
  const own = mkdtempSync(join(tmpdir(), 'm-'))
  vi.stubEnv('TMPDIR', own)
  folders = () => readdirSync(own).filter((name) => name.startsWith('etcd-deploy-'))
  return () => void vi.unstubAllEnvs()
})

async function loopbackSshd(...lines: string[]) {
  const { target, ...sshd } = await realSshd(...lines)
  return { ...sshd, target: { ...target, transport: 'openssh' as const } }
}

function options(more: Partial<ConnectOptions> = {}): ConnectOptions {
  const revealSecret = () => Promise.reject(new Error('no secret must be requested'))
  return { signal: never, timeoutMs: 20_000, revealSecret, ...more }
}

function hostOf(connection: Connection | undefined): Host {
  if (connection?.kind !== 'connected') throw connection?.error ?? new Error('no connection')
  onTestFinished(() => connection.host.close())
  return connection.host
}

async function logIn(target: SshTarget, more: Partial<ConnectOptions> = {}): Promise<Host> {
  return hostOf(await connect(target, 'node1', options(more)))
}

async function outputOf(host: Host, text: string): Promise<string | undefined> {
  const { blocks } = await host.run([{ text }], { what: 'test', signal: never, timeoutMs: 30_000 })
  return blocks[0]?.stdout
}

/** Kills the ssh process that holds the connection, which has the same effect as a permanent network failure. */
function endMaster(port: number): void {
  const all = readdirSync('/proc').filter((name) => /^\d+$/.test(name))
  const masters = all.filter((pid) => {
    const words = readWords(pid)
    return words[0] === 'ssh' && words.includes(`Port ${port}`) && words.includes('ControlMaster yes')
  })
  expect(masters).toHaveLength(1)
  for (const pid of masters) process.kill(Number(pid), 'SIGKILL')
}

function readWords(pid: string): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')
  } catch {
    return []
  }
}

/** Signs a public key. With `-h` it creates a host certificate. */
function sign(authority: string, publicKey: string, ...words: string[]): void {
  const { status, stderr } = spawnSync('ssh-keygen', ['-q', '-s', authority, '-I', 'test', ...words, publicKey])
  expect(status, String(stderr)).toBe(0)
}

describe.runIf(hasSshd)('the installed ssh', () => {
  describe('with certificates', () => {
    it('a host with a certificate is only accepted if @cert-authority trusts its CA', async () => {
      const keys = mkdtempSync(join(tmpdir(), 'ca-'))
      const [authority, other, host] = ['ca', 'other', 'host'].map((name) => unauthorizedKey(keys, name)) as [
        string,
        string,
        string,
      ]
      sign(authority, `${host}.pub`, '-h', '-n', '127.0.0.1')
      const { target } = await loopbackSshd(`HostKey ${host}`, `HostCertificate ${host}-cert.pub`)
      const known = join(keys, 'known')
      const trusting = (key: string) => {
        writeFileSync(known, `@cert-authority * ${readFileSync(`${key}.pub`, 'utf8')}`)
        return { ...target, knownHosts: [known] }
      }
      expect(await outputOf(await logIn(trusting(authority)), 'echo in')).toBe('in\n')
      expect(await connect(trusting(other), 'node1', options())).toMatchObject({
        error: { exitCode: 3, message: expect.stringContaining('is not known: ED25519 SHA256:') },
      })
      // ssh2 cannot verify host certificates, and its error recommends the installed ssh.
      expect(await connect({ ...trusting(authority), transport: 'ssh2' }, 'node1', options())).toMatchObject({
        error: { exitCode: 3, next: expect.arrayContaining([expect.stringContaining("transport: 'openssh'")]) },
      })
    })

    it('a user certificate beside the key is used if the key alone is not authorized', async () => {
      const { target, folder, authorized } = await loopbackSshd()
      const authority = unauthorizedKey(folder, 'ca')
      writeFileSync(authorized, `cert-authority ${readFileSync(`${authority}.pub`, 'utf8')}`)
      expect(await connect(target, 'node1', options())).toMatchObject({
        error: { answered: expect.stringContaining('Permission denied (publickey') },
      })
      sign(authority, join(folder, 'key.pub'), '-n', target.user)
      expect(await outputOf(await logIn(target), 'echo in')).toBe('in\n')
    })

    it('a user certificate from the OpenSSH configuration is used', async () => {
      const { target, folder, authorized } = await loopbackSshd()
      const authority = unauthorizedKey(folder, 'ca')
      writeFileSync(authorized, `cert-authority ${readFileSync(`${authority}.pub`, 'utf8')}`)
      sign(authority, join(folder, 'key.pub'), '-n', target.user)
      spawnSync('mv', [join(folder, 'key-cert.pub'), join(folder, 'elsewhere')])
      const config = join(folder, 'user_config')
      writeFileSync(
        config,
        `Host etcd1\n  HostName 127.0.0.1\n  Port ${target.port}\n  IdentityFile ${folder}/key\n  CertificateFile ${folder}/elsewhere\n`,
      )
      const named = { ...target, host: 'etcd1', config, defaulted: ['port', 'key', 'jump'] as SshTarget['defaulted'] }
      const host = await logIn(named)
      expect(await outputOf(host, 'echo in')).toBe('in\n')
      expect(host.target).toBe(`${target.user}@127.0.0.1:${target.port}`)
    })
  })

  it('asks whether an unknown host key is trusted, and adds it to known_hosts', async () => {
    const { target, folder } = await loopbackSshd()
    const known = join(folder, 'known')
    const confirmHostKey = vi.fn<(...shown: string[]) => Promise<boolean>>(async () => true)
    await logIn({ ...target, knownHosts: [known] }, { confirmHostKey })
    const shown = String(spawnSync('ssh-keygen', ['-lf', join(folder, 'host.pub')]).stdout).split(' ')[1]
    expect(confirmHostKey.mock.calls).toEqual([[`[127.0.0.1]:${target.port}`, shown, 'ED25519']])
    await logIn({ ...target, knownHosts: [known] })
  })

  it('recognizes a host at a new address by the key that is known for its old one', async () => {
    const { target, folder } = await loopbackSshd()
    const known = join(folder, 'known_hosts')
    const places = new Map([['node1', [{ ...target, host: 'localhost' }, target]]])
    const found = await connectAll(places, { ...options(), concurrency: 2 })
    expect(hostOf(found.get('node1')).target).toContain('@localhost:')
    expect(readFileSync(known, 'utf8')).toContain(`[localhost]:${target.port} `)
    await logIn({ ...target, host: 'localhost' })
    // A host with another key is not accepted at the new address.
    const stranger = await loopbackSshd()
    const moved = new Map([['node1', [{ ...stranger.target, knownHosts: [known] }, target]]])
    expect(hostOf((await connectAll(moved, { ...options(), concurrency: 2 })).get('node1')).target).toBe(
      `${target.user}@127.0.0.1:${target.port}`,
    )
  })

  it('connects to ports of the host, and reports why a connection fails', async () => {
    const port = await portOf(createServer((socket) => socket.pipe(socket)))
    const host = await logIn((await loopbackSshd()).target)
    const socket = await host.dial('127.0.0.1', port, never)
    socket.write('hello')
    expect(String((await once(socket, 'data'))[0])).toBe('hello')
    socket.destroy()
    await expect(host.dial('127.0.0.1', 1, never)).rejects.toMatchObject({
      message: expect.stringContaining('cannot connect to 127.0.0.1, port 1'),
    })
    const closed = await logIn((await loopbackSshd('AllowTcpForwarding no')).target)
    await expect(closed.dial('127.0.0.1', port, never)).rejects.toBeInstanceOf(ForwardingRefused)
  })

  it('uses one connection to a jump host for all nodes behind it', async () => {
    const [jump, first, second] = await Promise.all([loopbackSshd(), loopbackSshd(), loopbackSshd()])
    const behind = new Map([first, second].map(({ target }, at) => [`node${at}`, { ...target, jump: [jump.target] }]))
    const found = await connectAll(behind, { ...options(), concurrency: 2 })
    for (const connection of found.values()) expect(await outputOf(hostOf(connection), 'echo in')).toBe('in\n')
    expect(jump.log().match(/Accepted publickey/g)).toHaveLength(1)
  })

  it('recommends ssh.key if sshd rejects too many keys', async () => {
    const { target, folder } = await loopbackSshd('MaxAuthTries 2')
    const key = ['a', 'b', 'c', 'd'].map((name) => unauthorizedKey(folder, name))
    expect(await connect({ ...target, key }, 'node1', options())).toMatchObject({
      error: { next: expect.arrayContaining([expect.stringContaining('ssh.key')]) },
    })
  })

  it('passes the password to sudo, and runs the command as root', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'sudo-'))
    // This sudo works like `sudo -S`: it asks on stderr, reads a line and replaces itself by the command.
    const sudo = `#!/bin/sh
while :; do case $1 in -S) shift ;; -p) prompt=$2; shift 2 ;; *) break ;; esac; done
printf %s "$prompt" >&2
IFS= read -r given
[ "$given" = sesame ] || { printf 'Sorry, try again.\\n%s' "$prompt" >&2; read -r again; exit 1; }
exec "$@"
`
    writeFileSync(join(folder, 'sudo'), sudo, { mode: 0o755 })
    const { target } = await loopbackSshd(`SetEnv PATH=${folder}:/usr/bin:/bin`)
    const attempting = { ...options(), ...attempts() }
    const master = await openSshTransport.logIn('node1', target, undefined, attempting, [])
    onTestFinished(() => master.end())
    const outcomes: PasswordOutcome[] = []
    const turn = async (): Promise<Turn> => ({ kind: 'try', end: (outcome) => void outcomes.push(outcome) })
    const as = (word: string): Host => {
      const password = new Secret(word)
      const escalation = { kind: 'sudo-password', password, turn, refusedAt: () => undefined } as const
      return openSshTransport.host('node1', master, escalation, {})
    }
    expect(await outputOf(as('sesame'), 'echo root')).toBe('root\n')
    await expect(outputOf(as('wrong'), 'echo root')).rejects.toMatchObject({ message: 'sudo refused the password' })
    expect(outcomes).toEqual(['right', 'wrong'])
  })

  it('transfers files, and passes output on at once', async () => {
    const { target, folder } = await loopbackSshd()
    const host = await logIn(target)
    const bytes = randomBytes(8 * 2 ** 20)
    const sha256 = createHash('sha256').update(bytes).digest('hex')
    const owner = { owner: String(process.getuid?.()), group: String(process.getgid?.()) }
    const file = {
      path: join(folder, 'put'),
      content: { kind: 'bytes', bytes, sha256 },
      mode: 0o600,
      ...owner,
    } as const
    const options = { what: 'test', signal: never, timeoutMs: 60_000 }
    await host.run([{ text: 'install_files', files: [file] }], options)
    const back = createHash('sha256')
    const stdoutTo = (chunk: Uint8Array) => void back.update(chunk)
    await host.run([{ text: 'cat "$1"', args: [file.path] }], { ...options, stdoutTo })
    expect(back.digest('hex')).toBe(sha256)
  })

  it('also ends an interrupted command on the host', async () => {
    const host = await logIn((await loopbackSshd()).target)
    const interruption = new AbortController()
    const pid = Promise.withResolvers<number>()
    const onOutput = (_: string, bytes: Uint8Array) => {
      pid.resolve(Number(Buffer.from(bytes)))
      return undefined
    }
    const words = ['sh', '-c', 'echo $$; exec sleep 100']
    const running = host.stream(words, { what: 'test', signal: interruption.signal, timeoutMs: 20_000, onOutput })
    const number = await pid.promise
    interruption.abort(new Error('Ctrl-C'))
    expect(await running).toEqual({ kind: 'interrupted', ended: true })
    expect(() => process.kill(number, 0)).toThrow('ESRCH')
  })

  it('passes no part of a script in arguments or the environment', async () => {
    const host = await logIn((await loopbackSshd()).target)
    // The brackets keep grep from finding its own arguments.
    const text =
      ": marker-of-a-secret; grep -ahos -e 'ControlMaster ye[s]' -e 'marker-of-a-secre[t]' /proc/[0-9]*/cmdline /proc/[0-9]*/environ || :"
    const seen = await outputOf(host, text)
    expect(seen).toContain('ControlMaster yes')
    expect(seen).not.toContain('marker-of-a-secret')
  })

  it('reports a lost connection', async () => {
    const { target, log } = await loopbackSshd()
    const host = await logIn(target)
    const running = outputOf(host, 'echo began; sleep 60')
    await expect.poll(log).toMatch(/Starting session: command/)
    endMaster(target.port)
    await expect(running).rejects.toMatchObject({ message: expect.stringContaining('was lost') })
    expect(await host.ended).toBeInstanceOf(Error)
  })

  describe('leaves nothing behind', () => {
    it('after it was closed, or after a failed login', async () => {
      const { target, folder } = await loopbackSshd()
      const host = await logIn(target)
      expect(folders()).toHaveLength(1)
      expect(
        spawnSync('stat', ['-c', '%a', join(process.env['TMPDIR'] ?? '', folders()[0] ?? '')]).stdout.toString(),
      ).toBe('700\n')
      host.close()
      await host.ended
      expect(folders()).toEqual([])
      await connect({ ...target, key: [unauthorizedKey(folder, 'stranger')] }, 'node1', options())
      await expect.poll(folders, { timeout: 5000 }).toEqual([])
    })

    it('after an interruption', async () => {
      const { target } = await loopbackSshd()
      const interruption = new AbortController()
      const port = await portOf(createServer(() => {}))
      const waiting = connect({ ...target, port }, 'node1', options({ signal: interruption.signal }))
      await expect.poll(folders).toHaveLength(1)
      await sleep(300)
      interruption.abort(new Error('Ctrl-C'))
      await expect(waiting).rejects.toThrow('Ctrl-C')
      await expect.poll(folders, { timeout: 5000 }).toEqual([])
    })

    it('after a timeout', async () => {
      const { target } = await loopbackSshd()
      const port = await portOf(createServer(() => {}))
      expect(await connect({ ...target, port }, 'node1', options({ timeoutMs: 700 }))).toMatchObject({
        error: { message: expect.stringContaining('no answer within 0.7 s from ') },
      })
      await expect.poll(folders, { timeout: 5000 }).toEqual([])
    })

    it('after etcd-deploy was killed, when the connection, the processes and the directory also end', async () => {
      const { target, log } = await loopbackSshd()
      const script = fileURLToPath(new URL('openssh-controller.ts', import.meta.url))
      const controller = spawn(process.execPath, [script, JSON.stringify(target)], {
        stdio: ['ignore', 'pipe', 'inherit'],
      })
      await once(controller.stdout, 'data')
      expect(folders()).toHaveLength(1)
      controller.kill('SIGKILL')
      await expect.poll(folders, { timeout: 10_000 }).toEqual([])
      await expect.poll(log, { timeout: 10_000 }).toMatch(/Disconnected from user|Connection closed by/)
    })
  })
})

/** Returns the port of a server that listens until the test ends. */
async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return (server.address() as AddressInfo).port
}
