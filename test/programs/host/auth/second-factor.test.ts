import { spawn, spawnSync } from 'node:child_process'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { describe, expect, it, onTestFinished } from 'vitest'

import { Secret } from '#base/secret.ts'
import { answerPrompts, type SecondFactorContext } from '#host/auth/second-factor.ts'
import { connect } from '#host/connect.ts'
import type { SshTarget } from '#inventory/model.ts'
import { ed25519Pair } from '../../../instruments/ed25519-pair.ts'
import { factorServer, hostKey } from '../../../unit/host/ssh-server.ts'

const server = hostKey()
const user = ed25519Pair()
const folder = mkdtempSync(join(tmpdir(), 'factor-'))
const keyFile = join(folder, 'id')
writeFileSync(keyFile, user.private, { mode: 0o600 })

async function logIn(target: SshTarget, code?: string) {
  const questions: string[] = []
  const connection = await connect(target, 'node1', {
    signal: new AbortController().signal,
    timeoutMs: 100_000,
    revealSecret: async () => new Secret('sesame'),
    confirmHostKey: async () => true,
    ...(code !== undefined && {
      askPerson: async (question: string) => {
        questions.push(question)
        return new Secret(code)
      },
    }),
  })
  if (connection.kind === 'connected') connection.host.close()
  return { connection, questions }
}

async function agentWithKey(...how: string[]): Promise<string> {
  const socket = join(mkdtempSync(join(tmpdir(), 'agent-')), 'socket')
  // Refuses every confirmation
  const env = { SSH_ASKPASS: '/bin/false', SSH_ASKPASS_REQUIRE: 'force', PATH: '/usr/bin:/bin' }
  const process = spawn('ssh-agent', ['-D', '-a', socket], { stdio: 'ignore', env })
  onTestFinished(() => void process.kill())
  const add = () => spawnSync('ssh-add', ['-q', ...how, keyFile], { env: { ...env, SSH_AUTH_SOCK: socket } })
  await expect.poll(() => add().status).toBe(0)
  return socket
}

// Without SSH_AGENT_PID, `-k` ends no agent
const hasAgent = spawnSync('ssh-agent', ['-k'], { env: { PATH: process.env['PATH'] } }).error === undefined

describe('a host that requires a key and a code', () => {
  it('the user is asked for the code after a key from a file', async () => {
    const { target, factors } = await factorServer(server, user.public)
    const { connection, questions } = await logIn({ ...target, key: [keyFile] }, '123456')
    expect(connection.kind).toBe('connected')
    expect(questions).toEqual(['node1: Verification code'])
    expect(factors).toEqual(['publickey', 'keyboard-interactive 123456'])
  })

  it.skipIf(!hasAgent)('the user is asked for the code after a key from an agent', async () => {
    const { target } = await factorServer(server, user.public)
    const { connection, questions } = await logIn({ ...target, agent: await agentWithKey() }, '123456')
    expect(connection.kind).toBe('connected')
    expect(questions).toEqual(['node1: Verification code'])
  })

  it.skipIf(!hasAgent)('the user is not asked for the code if the agent refuses to sign', async () => {
    const { target, factors } = await factorServer(server, user.public)
    const { connection, questions } = await logIn({ ...target, agent: await agentWithKey('-c') }, '123456')
    expect(connection).toMatchObject({
      error: {
        tried: expect.stringMatching(
          /^key .* of the agent \(ssh-ed25519\): the server accepts it, but the agent refused to sign$/,
        ),
        next: expect.arrayContaining([expect.stringContaining('ssh-add -X')]),
      },
    })
    expect([questions, factors]).toEqual([[], []])
  })

  it('without a terminal, the error shows the prompt and the next step', async () => {
    const { target, factors } = await factorServer(server, user.public)
    expect((await logIn({ ...target, key: [keyFile] })).connection).toMatchObject({
      error: {
        tried: expect.stringContaining('the server asked "Verification code:", but there is no terminal to answer on'),
        next: expect.arrayContaining([expect.stringContaining('run the command on a terminal')]),
      },
    })
    // The server would count an empty answer as a wrong one
    expect(factors).toEqual(['publickey'])
  })

  it('the login fails with a wrong code', async () => {
    const { target } = await factorServer(server, user.public)
    expect((await logIn({ ...target, key: [keyFile] }, '000000')).connection).toMatchObject({
      kind: 'unreachable',
      error: { tried: expect.stringContaining('keyboard-interactive, as a second factor') },
    })
  })

  it('the user is not asked for the code if the server refuses the key', async () => {
    const { target } = await factorServer(server, hostKey().public)
    const { connection, questions } = await logIn({ ...target, key: [keyFile] }, '123456')
    expect(connection.kind).toBe('unreachable')
    expect(questions).toEqual([])
  })
})

describe('prompts', () => {
  const answering = (askPerson: SecondFactorContext['askPerson']): SecondFactorContext => ({
    name: 'node1',
    askPerson,
    onPersonWanted: () => {},
    giveUp: () => {},
  })
  const answers = async (rounds: string[][], password: string | undefined): Promise<string[][]> => {
    const unanswered: string[] = []
    const prompt = answerPrompts(
      answering(async (asked) => new Secret(`<${asked}>`)),
      password,
      unanswered,
    )
    const given: string[][] = []
    for (const round of rounds) {
      const prompts = round.map((text) => ({ prompt: text, echo: text.startsWith('Shown') }))
      given.push(await new Promise((resolve) => prompt('', '', '', prompts, resolve)))
    }
    return given
  }

  it.each<[string, string[][], string[][]]>([
    [
      'password and code are asked for together',
      [['Password: ', 'Verification code: ']],
      [['pw', '<node1: Verification code>']],
    ],
    [
      'the code is asked for first',
      [['One-time password (OATH): '], ['Password: ']],
      [['<node1: One-time password (OATH)>'], ['pw']],
    ],
    [
      'the password is sent only once, to a prompt in any language',
      [['Passwort: '], ['Passwort: ']],
      [['pw'], ['<node1: Passwort>']],
    ],
    ['a visible prompt never gets the password', [['Shown: name ']], [['<node1: Shown: name>']]],
    ['a round has no prompts', [[], ['Password: ']], [[], ['pw']]],
  ])('%s', async (_, rounds, expected) => {
    expect(await answers(rounds, 'pw')).toEqual(expected)
  })

  it.each([
    ['an interruption at the question', () => Promise.reject(new Error('interrupted'))],
    ['a prompt without a terminal', undefined],
  ])('%s ends the login without an answer', async (_, askPerson) => {
    const { promise: hasGivenUp, resolve: giveUp } = Promise.withResolvers<void>()
    const prompt = answerPrompts({ ...answering(askPerson), giveUp }, undefined, [])
    prompt('', '', '', [{ prompt: 'Code: ', echo: false }], () => expect.unreachable('it was answered'))
    await hasGivenUp
  })
})
