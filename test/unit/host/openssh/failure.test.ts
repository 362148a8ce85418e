import { describe, expect, it, onTestFinished, vi } from 'vitest'

import { Secret } from '#base/secret.ts'
import { loginFailure } from '#host/openssh/failure.ts'
import { questions } from '#host/openssh/questions.ts'
import { deadline } from '#host/shell/deadline.ts'
import { sshTarget } from '../target.ts'

const target = sshTarget({ host: '10.0.0.1', port: 2222, knownHosts: ['/k/known_hosts'], key: ['/k/id'] })
const nothingAsked: Parameters<typeof loginFailure>[3] = { unknownKey: () => undefined, unanswered: () => [] }
const failure = (log: string, stderr = '', asked = nothingAsked) =>
  loginFailure('node1', target, { log, stderr }, asked)

describe('errors of ssh', () => {
  it.each([
    ['ssh: Could not resolve hostname x: Name or service not known', 'the name is not known to DNS: 10.0.0.1'],
    ['ssh: Could not resolve hostname x: Temporary failure in name resolution', 'no DNS server answered'],
    ['ssh: connect to host 10.0.0.1 port 2222: Connection refused', '10.0.0.1, port 2222 was refused'],
    ['ssh: connect to host 10.0.0.19 port 22: Connection refused', '10.0.0.19, port 22 was refused'],
    ['ssh: connect to host 10.0.0.1 port 2222: No route to host', 'no route to the host at 10.0.0.1, port 2222'],
    ['ssh: connect to host 10.0.0.1 port 2222: Network is unreachable', 'no route to its network'],
    ['ssh: connect to host 10.0.0.1 port 2222: Connection timed out', 'no answer from 10.0.0.1, port 2222'],
    [
      'ana@10.0.0.1: Permission denied (publickey,password).',
      'SSH login as ana on 10.0.0.1, port 2222, failed: no authentication method succeeded',
    ],
    ['Connection closed by 10.0.0.1 port 2222', 'sshd closed the connection during the login of ana'],
    ['some unknown message', 'broke before the login was done'],
  ])('%s', (log, message) => {
    expect(failure(log)).toMatchObject({
      host: 'node1',
      message: expect.stringContaining(message),
      tried: expect.stringContaining('10.0.0.1'),
      answered: log,
      next: expect.arrayContaining([expect.stringMatching(/./)]),
      exitCode: 1,
    })
  })

  it.each([
    ['WARNING: REVOKED HOST KEY DETECTED!\nHost key verification failed.', 'the host key is revoked'],
    ['WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED!\nHost key verification failed.', 'has CHANGED'],
    ['Host key verification failed.', 'ssh did not accept the host key'],
  ])('a rejected host key leads to exit code 3: %s', (log, message) => {
    expect(failure(log)).toMatchObject({
      message: expect.stringContaining(message),
      tried: 'checking the host key of [10.0.0.1]:2222',
      answered: log,
      exitCode: 3,
    })
  })

  it('a dropped connection is retried, but a failed ProxyCommand is an error', () => {
    const log = 'kex_exchange_identification: Connection closed by remote host'
    expect(failure(log)).toBe('dropped')
    expect(failure('kex_exchange_identification: read: Connection reset by peer')).toBe('dropped')
    expect(failure(log, 'sh: nc: not found')).toMatchObject({ answered: `sh: nc: not found\n${log}` })
  })

  it.each([
    ['ops@gate: Permission denied (publickey).', 'ssh-login-failed', 'SSH login on the jump host failed: ops@gate'],
    ['Host key verification failed.', 'ssh-handshake-failed', 'the jump host or the ProxyCommand'],
  ])('the host is not blamed for its jump host: %s', (stderr, code, message) => {
    const log = 'kex_exchange_identification: Connection closed by remote host\nConnection closed by UNKNOWN port 65535'
    expect(failure(log, stderr)).toMatchObject({ code, message: expect.stringContaining(message) })
  })

  it.each([
    ['ana@10.0.0.1: Permission denied (password).', /^sshd also requires password: run the command on a terminal/],
    ['Load key "/k/id.ppk": invalid format\nana@10.0.0.1: Permission denied (publickey).', /puttygen \/k\/id.ppk/],
    ['ana@10.0.0.1: Permission denied (publickey).', /chmod go-w ~ana/],
  ])('the advice fits the answer: %s', (log, next) => {
    expect(failure(log)).toMatchObject({ next: expect.arrayContaining([expect.stringMatching(next)]) })
  })

  it('after too many keys, the error says to set the right one', () => {
    const log = 'Received disconnect from 10.0.0.1 port 2222:2: Too many authentication failures'
    expect(failure(log)).toMatchObject({ next: expect.arrayContaining([expect.stringContaining('ssh.key')]) })
  })
})

describe('questions of ssh', () => {
  const authenticity = `The authenticity of host '[10.0.0.1]:2222 ([10.0.0.1]:2222)' can't be established.
ED25519 key fingerprint is SHA256:abc+/d.
This key is not known by any other names.
Are you sure you want to continue connecting (yes/no/[fingerprint])? `
  const means = (more: Parameters<typeof questions>[1]) => {
    const limit = deadline(60_000, () => new Error())
    onTestFinished(() => limit.clear())
    return questions('node1', more, limit)
  }
  const ask = (asked: ReturnType<typeof questions>, text: string) =>
    asked.answer({ kind: 'answer', text, over: Promise.resolve() })

  it('the question about an unknown host is passed to `confirmHostKey`', async () => {
    const confirmHostKey = vi.fn<() => Promise<boolean>>(async () => true)
    const asked = means({ confirmHostKey })
    expect(await ask(asked, authenticity)).toBe('yes')
    expect(confirmHostKey).toHaveBeenCalledWith('[10.0.0.1]:2222', 'SHA256:abc+/d', 'ED25519')
    expect(asked.unknownKey()).toBeUndefined()
  })

  it.each([
    ['a missing terminal', {}],
    ['a user who declines', { confirmHostKey: async () => false }],
  ])('the question about an unknown host is answered with no by %s, and the error shows the key', async (_, more) => {
    const asked = means(more)
    expect(await ask(asked, authenticity)).toBe('no')
    expect(failure('Host key verification failed.', '', { ...asked, unanswered: () => [] })).toMatchObject({
      message: 'the host key is not known: ED25519 SHA256:abc+/d',
      answered: 'not in /k/known_hosts',
      next: expect.arrayContaining([expect.stringContaining('--accept-new-host-keys')]),
      exitCode: 3,
    })
  })

  it('all other questions are passed to the user unchanged', async () => {
    const askPerson = vi.fn<() => Promise<Secret>>(async () => new Secret('1234'))
    expect(await ask(means({ askPerson }), 'Enter PIN for ED25519-SK key /k/id_sk: ')).toBe('1234')
    expect(askPerson).toHaveBeenCalledWith('node1: Enter PIN for ED25519-SK key /k/id_sk')
  })

  it('without a terminal, other questions get no answer, and the error shows them', async () => {
    const asked = means({ confirmHostKey: async () => true })
    expect(await ask(asked, "Enter passphrase for key '/k/id': ")).toBeUndefined()
    expect(
      loginFailure('node1', target, { log: 'x: Permission denied (publickey).', stderr: '' }, asked),
    ).toMatchObject({
      tried: expect.stringContaining(
        `ssh asked "Enter passphrase for key '/k/id'", but there is no terminal to answer on`,
      ),
      next: expect.arrayContaining([expect.stringContaining('ssh-add')]),
    })
  })
})
