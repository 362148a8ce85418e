import { spawn } from 'node:child_process'

import { describe, expect, it } from 'vitest'

import { Secret } from '#base/secret.ts'
import type { PasswordOutcome, Turn } from '#host/auth/first-tries.ts'
import { passwordPrompt, readyLine } from '#host/shell/command.ts'
import type { Ending, Process } from '#host/shell/process.ts'
import { startup } from '#host/shell/startup.ts'
import { sudoRefusal, explainedBySudoRules } from '#host/shell/sudo/refusal.ts'
import { answerSudoPrompt } from '#host/shell/sudo/sudo.ts'

const attempt = { host: 'node1', target: 'ops@10.0.0.1:22', what: 'read the host' }
const token = 'abc'

/** A fake sudo: a script that can print the prompt ($p), and prints $r when the shell is ready. */
function fakeSudo(script: string): Process {
  const child = spawn('sh', ['-c', `p='${passwordPrompt(token)}'; r='${readyLine(token)}'; ${script}`])
  const ended = new Promise<Ending>((resolve) => {
    child.on('close', (code) => resolve({ kind: 'exit', code: code ?? 0 }))
  })
  const kill = (): void => void child.kill('SIGKILL')
  return {
    stdin: child.stdin,
    stdout: child.stdout,
    stderr: child.stderr,
    ended,
    uplink: async () => {},
    close: kill,
    kill,
  }
}

function pass(script: string, turn = async (): Promise<Turn> => ({ kind: 'try', end: () => {} })): Promise<void> {
  const escalation = { kind: 'sudo-password', password: new Secret('sesame'), turn } as const
  const whileWaiting = <T>(wait: () => Promise<T>): Promise<T> => wait()
  const limit = { signal: new AbortController().signal, startup: startup(), whileWaiting }
  return answerSudoPrompt(fakeSudo(script), escalation, token, attempt, limit)
}

it.each([
  [
    'when sudo asks, even if late',
    'sleep 0.1; printf %s "$p" >&2; read -r x; [ "$x" = sesame ] && echo "$r"; sleep 30',
  ],
  [
    'if the prompt arrives in pieces',
    `printf password- >&2; sleep 0.1; printf '%s-ops:' ${token} >&2; read -r x; echo "$r"; sleep 30`,
  ],
  ['only if sudo asks for it', 'echo "$r"; if read -r x; then kill -9 $$; fi'],
  [
    'after other output of sudo and of the profile',
    'echo Welcome; echo "We trust you" >&2; printf %s "$p" >&2; read -r x; echo "$r"; sleep 30',
  ],
])('sends the password %s', async (_, script) => {
  await expect(pass(script)).resolves.toBeUndefined()
})

it('sends a wrong password only once', async () => {
  const script =
    'printf %s "$p" >&2; read -r x; printf "Sorry, try again.\\n%s" "$p" >&2; read -r x && echo "$r"; sleep 30'
  await expect(pass(script)).rejects.toMatchObject({
    message: 'sudo refused the password',
    answered: 'Sorry, try again.',
    host: 'node1',
  })
})

it('names the account whose password sudo wants', async () => {
  const script = `printf password-${token}-root: >&2; read -r x; printf 'Sorry, try again.\\npassword-${token}-root:' >&2; sleep 30`
  await expect(pass(script)).rejects.toMatchObject({
    message: 'sudo wants the password of root, not of ops',
    answered: 'Sorry, try again.',
    next: [expect.stringContaining('Defaults:ops !targetpw'), expect.stringContaining('ssh.sudo.password')],
  })
})

it.each(['sudo: 1 incorrect password attempt', 'sudo: maximum 1 incorrect authentication attempts'])(
  'a sudo that allows one try has refused the password if it says: %s',
  (output) => expect(sudoRefusal(attempt, { kind: 'exit', code: 1 }, output).code).toBe('sudo-password-wrong'),
)

it('the list of rules shows that sudo asks for a password because it allows no shell', () => {
  const error = sudoRefusal(attempt, { kind: 'exit', code: 1 }, 'sudo: a password is required')
  const rules =
    'Defaults\n\nUser ops may run the following commands on node1:\n    (ALL) NOPASSWD: /usr/bin/systemctl\n'
  expect(explainedBySudoRules(error, 'ops', rules)).toMatchObject({
    host: 'node1',
    message: 'sudoers does not let ops run a shell as root, but only single commands',
    answered: '(ALL) NOPASSWD: /usr/bin/systemctl',
    next: ['add this as the last line with visudo on the host: ops ALL=(ALL) NOPASSWD: ALL'],
  })
  expect(explainedBySudoRules(error, 'ops', '')).toBe(error)
})

describe('a sudo password that hosts share', () => {
  it.each<[string, string, PasswordOutcome]>([
    ['an accepted password', 'printf %s "$p" >&2; read -r x; echo "$r"; sleep 30', 'right'],
    [
      'a password that sudo asks for again',
      'printf %s "$p" >&2; read -r x; printf %s "$p" >&2; read -r x; sleep 30',
      'wrong',
    ],
    [
      'a password after which sudo refuses the user',
      'printf %s "$p" >&2; read -r x; echo "1 incorrect password attempt" >&2; exit 1',
      'wrong',
    ],
  ])('%s: the result is passed to the other hosts', async (_, script, outcome) => {
    const outcomes: PasswordOutcome[] = []
    await pass(script, async () => ({ kind: 'try', end: (how) => outcomes.push(how) })).catch(() => {})
    expect(outcomes).toEqual([outcome])
  })

  it('is not tried if another host refused it', async () => {
    const script = 'printf %s "$p" >&2; read -r x && echo "$r"; sleep 30'
    await expect(pass(script, async () => ({ kind: 'refused', at: 'node3' }))).rejects.toMatchObject({
      host: 'node1',
      message: 'the sudo password was not tried here, because node3 refused it',
    })
  })

  it('is not sent if the command ended while it waited for its turn', async () => {
    const outcomes: PasswordOutcome[] = []
    const { promise, resolve } = Promise.withResolvers<Turn>()
    await expect(pass('printf %s "$p" >&2; sleep 0.1; exit 1', () => promise)).rejects.toThrow(
      'sudo did not start our shell',
    )
    resolve({ kind: 'try', end: (how) => outcomes.push(how) })
    await promise
    expect(outcomes).toEqual(['unknown'])
  })
})

describe('the output of sudo selects the advice and is shown unchanged', () => {
  it.each([
    ['sudo: sorry, you must have a tty to run sudo', 'sudo requires a terminal (requiretty)'],
    ['sudo: a password is required', 'sudo asks for a password'],
    ['sudo: interactive authentication is required', 'sudo asks for a password'],
    ['ops is not in the sudoers file.', 'the user is not in sudoers'],
    ['Sorry, user ops may not run sudo on node1.', 'the user is not in sudoers'],
    ["sudo: I'm sorry ops. I'm afraid I can't do that", 'the user is not in sudoers'],
    [
      "Sorry, user ops is not allowed to execute '/bin/sh -c …' as root on node1.",
      'sudoers does not let the user run a shell as root',
    ],
    ['an unknown message', 'sudo did not start our shell'],
  ])('%s', (output, message) => {
    expect(sudoRefusal(attempt, { kind: 'exit', code: 1 }, output)).toMatchObject({
      message,
      answered: output,
      tried: 'sudo as ops, to read the host',
    })
  })

  it('if sudo requires a terminal, the error shows the line to add to sudoers', () => {
    const output = 'sudo: sorry, you must have a tty to run sudo'
    expect(sudoRefusal(attempt, { kind: 'exit', code: 1 }, output).next).toEqual([
      'on the host, with visudo, add as the last line: Defaults:ops !requiretty',
    ])
  })

  it('a missing sudo is recognised by the exit code', () => {
    expect(sudoRefusal(attempt, { kind: 'exit', code: 127 }, '').message).toBe('sudo was not found on the host')
  })
})
