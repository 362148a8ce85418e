import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, it } from 'vitest'

import type { DeployError } from '#base/errors.ts'
import { shellHost } from '#host/shell-host.ts'
import { hangingSudo, type CommandAttempt } from '#host/shell/failures.ts'
import type { Ending, Process } from '#host/shell/process.ts'
import { sudoRefusal } from '#host/shell/sudo/refusal.ts'
import { localShell, runOptions } from '../../unit/host/local-shell.ts'
import { sshTarget } from '../../unit/host/target.ts'

/** Why a host refuses a command, if its sudo fails like this, and prints `answer` when it is asked for the cause. */
function failure(launching: (attempt: CommandAttempt) => DeployError, answer: string): Promise<unknown> {
  const open = async (): Promise<Process> => {
    const { stdin, stdout, stderr } = spawn('printf', ['%s', answer])
    const ended = once(stdout, 'close').then((): Ending => ({ kind: 'exit', code: 0 }))
    return { stdin, stdout, stderr, ended, uplink: async () => {}, close: () => {}, kill: () => {} }
  }
  const connected = { target: sshTarget(), hostKeys: [], ended: new Promise<undefined>(() => {}), end: () => {} }
  const host = shellHost(
    'node1',
    connected,
    { kind: 'sudo' },
    {},
    {
      launch: (attempt) => Promise.reject(launching(attempt)),
      open,
      dial: () => Promise.reject(new Error('not needed')),
    },
  )
  return host.run([{ text: 'true' }], runOptions()).catch((error: unknown) => error)
}

it('a host whose sudo hangs is asked whether it knows its own name', async () => {
  const hangs = (attempt: CommandAttempt) => hangingSudo(attempt, 15_000, '')
  expect(await failure(hangs, 'db.lan\n')).toMatchObject({
    message: expect.stringMatching(/^sudo cannot resolve db.lan/),
    next: [expect.stringContaining('add db.lan to /etc/hosts on node1')],
  })
  expect(await failure(hangs, '')).toMatchObject({ message: 'sudo did not start our shell within 15 s' })
})

it('a host whose sudo asks for a password is asked for its rules', async () => {
  const refuses = (attempt: CommandAttempt) =>
    sudoRefusal(attempt, { kind: 'exit', code: 1 }, 'sudo: a password is required')
  const rules = 'User ana may run the following commands on node1:\n    (ALL) NOPASSWD: /usr/bin/systemctl\n'
  expect(await failure(refuses, rules)).toMatchObject({ message: expect.stringContaining('only single commands') })
  expect(await failure(refuses, '')).toMatchObject({ message: 'sudo asks for a password' })
})

it.runIf(process.platform === 'linux')('expects more commands only while it holds the lock', async () => {
  const expected: boolean[] = []
  const connected = { target: sshTarget(), hostKeys: [], ended: new Promise<undefined>(() => {}), end: () => {} }
  const host = shellHost(
    'node1',
    connected,
    { kind: 'none' },
    {},
    {
      launch: localShell().launch,
      expectMore: (more) => void expected.push(more),
      open: () => Promise.reject(new Error('not needed')),
      dial: () => Promise.reject(new Error('not needed')),
    },
  )
  const dir = join(mkdtempSync(join(tmpdir(), 'lock-')), 'etcd')
  const take = (token: string) => host.lock({ dir, token, holder: token }, [], runOptions())

  const released = await take('ana')
  expect(expected).toEqual([true])
  if (released.kind === 'locked') await released.release()
  expect(expected).toEqual([true, false])

  const lost = await take('ben')
  process.kill(Number(readFileSync(join(dir, 'holder'), 'utf8').split('\n')[1]), 'SIGKILL')
  if (lost.kind === 'locked') await lost.lost
  await expect.poll(() => expected).toEqual([true, false, true, false])
})
