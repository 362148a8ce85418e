import { once } from 'node:events'
import { PassThrough, Readable } from 'node:stream'

import { expect, it, onTestFinished, vi } from 'vitest'

import { startup } from '#host/shell/startup.ts'

const attempt = { host: 'node1', target: 'deploy@10.0.0.1:22', what: 'read the host' }

async function after(stdout: string, stderr: string) {
  const heard = startup()
  const [out, err] = [stdout, stderr].map((text) => Readable.from([Buffer.from(text)])) as [Readable, Readable]
  heard.listen({ stdout: out, stderr: err } as Parameters<typeof heard.listen>[0])
  await Promise.all([once(out, 'end'), once(err, 'end')])
  return heard
}

it.each([
  ['the login shell', 'This account is currently not available.\n', '', /^the login shell of deploy@/, 'usermod -s'],
  ['the login shell', '', 'Password change required but no TTY available.\n', /^the login shell/, 'change it'],
  ['the login shell', '', 'bash: exec: /bin/zsh: not found\n', /^the login shell/, 'needs a login shell'],
  ['sudo', 'Welcomelogin-a1\n', 'sudo: a password is required\n', /^sudo asks for a password$/, 'NOPASSWD'],
  ['sudo', '', 'password-a1-deploy:', /^sudo did not start our shell$/, 'by hand'],
  ['sudo’s option noexec', 'login-a1\nready-a1\n', 'sh: head: Permission denied\n', /could not run our/, '!noexec'],
  ['a startup file', 'login-a1\nready-a1\n', "head: invalid number of bytes: '{'\n", /could not run our/, '.bashrc'],
])('a failure before the script is blamed on %s, with its answer', async (_, stdout, stderr, message, next) => {
  const error = (await after(stdout, stderr)).failure(attempt, { kind: 'exit', code: 1 })
  expect(error.message).toMatch(message)
  expect(error.next.join()).toContain(next)
  expect(error.answered ?? '').not.toMatch(/a1/)
  const printed = `${stdout}${stderr}`.trim().split('\n').at(-1) ?? ''
  if (!printed.startsWith('password-')) expect(error.answered).toContain(printed)
})

it.each([
  ['the login shell', '', '', /^the login shell of deploy@10.0.0.1:22 did not run our script within 20 s$/, '.bashrc'],
  ['sudo', 'login-a1\n', '', /^sudo did not start our shell within 20 s$/, 'hostname'],
  [
    'the DNS of the host',
    'login-a1\n',
    'sudo: unable to resolve host db.lan: Name or service not known\n',
    /^sudo cannot resolve db.lan/,
    'add db.lan to /etc/hosts on node1',
  ],
])('a deadline before the script is blamed on %s', async (_, stdout, stderr, message, next) => {
  const error = (await after(stdout, stderr)).timeout(attempt, 20_000)
  expect(error.message).toMatch(message)
  expect(error.next.join()).toContain(next)
})

it.each([
  ['sudo: unable to resolve host db.lan: Name or service not known\n', /^sudo cannot resolve db.lan/],
  ['', /^sudo takes several seconds/],
])('a sudo that starts late leads to a warning: %s', async (stderr, message) => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const [stdout, errors] = [new PassThrough(), new PassThrough()]
  const heard = startup()
  heard.listen({ stdout, stderr: errors } as unknown as Parameters<typeof heard.listen>[0])
  stdout.emit('data', Buffer.from('login-a1\n'))
  vi.advanceTimersByTime(1000)
  expect(heard.delay('node1', stderr)).toBeUndefined()
  vi.advanceTimersByTime(4000)
  stdout.emit('data', Buffer.from('ready-a1\n'))
  expect(heard.delay('node1', stderr)?.message).toMatch(message)
})
