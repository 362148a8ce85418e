import { homedir } from 'node:os'
import { join } from 'node:path'

import { describe, expect, test } from 'vitest'

import type { DeployError } from '#base/errors.ts'
import { askForInventory, type InitOptions } from '#editing/answers.ts'
import { examineInventory } from '#inventory/resolve.ts'
import { releaseProblems } from '#preflight/releases/problems.ts'

const file = '/srv/prod/inventory.ts'

/** `typed` has the answers on a terminal, one for each question. Without it, there is no terminal. */
async function answers(options: InitOptions, typed?: string[], exists = true) {
  const asked: string[] = []
  const printed: string[] = []
  const text = async (question: string): Promise<string> => {
    asked.push(question)
    const answer = typed?.shift()
    if (answer === undefined) throw new Error(`no answer for: ${question}`)
    return answer
  }
  const raw = await askForInventory(options, {
    file,
    ask: typed && { text },
    problemsOf: (some) => {
      const examined = examineInventory(some, { file, connects: true, exists: () => exists })
      return examined.kind === 'wrong' ? examined.problems : []
    },
    print: (line) => printed.push(line.trim()),
  })
  return { raw, asked, printed, left: typed ?? [] }
}

const needed = { cluster: 'prod', etcd: '3.6.18', nodes: '10.0.0.1' }

describe('without a terminal', () => {
  test('the required flags are sufficient', async () => {
    const { raw } = await answers(needed)
    expect(raw).toEqual({ cluster: 'prod', version: '3.6.18', nodes: { node1: { address: '10.0.0.1' } } })
  })

  test('all flags are used', async () => {
    const nodes = 'db-1=10.0.0.1, db-2=fd00::2\n etcd3.example.com'
    const { raw } = await answers({
      ...needed,
      nodes,
      sshUser: 'deploy',
      sshKey: '/k',
      sshSudo: 'env:PW',
      tls: 'server',
    })
    expect(raw).toEqual({
      cluster: 'prod',
      version: '3.6.18',
      nodes: {
        'db-1': { address: '10.0.0.1' },
        'db-2': { address: 'fd00::2' },
        node3: { address: 'etcd3.example.com' },
      },
      ssh: { user: 'deploy', key: '/k', sudo: { password: { env: 'PW' } } },
      tls: { mode: 'server' },
    })
  })

  test.each([
    [{}, '--cluster, --etcd, --nodes are missing'],
    [{ ...needed, nodes: undefined }, '--nodes is missing'],
  ])('the error lists missing flags: %j', async (options, message) => {
    const given = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined))
    const error = await answers(given).then(
      () => expect.fail('no error'),
      (thrown: unknown) => thrown as DeployError,
    )
    expect(error.exitCode).toBe(2)
    expect(error.message).toBe(`${message}, and there is no terminal for questions`)
  })

  test.each<[InitOptions, RegExp]>([
    [{ cluster: 'a b' }, /^--cluster: "a b" contains " "/],
    [{ etcd: '3.6' }, /^--etcd: "3\.6" is not an exact etcd version/],
    [{ nodes: '' }, /^--nodes: is empty/],
    [{ nodes: '10.0.0.1 10.0.0.1' }, /^--nodes: nodes\.node2\.address: 10\.0\.0\.1 port 2380 is already used by node1/],
    [{ nodes: 'a=10.0.0.1 a=10.0.0.2' }, /^--nodes: two nodes have the name "a"$/],
    [{ nodes: '10.0.0.1:2379' }, /^--nodes: nodes\.node1\.address: .*contains a port/],
    [{ nodes: '__proto__=10.0.0.1' }, /^--nodes: "__proto__" does not begin with a letter/],
    [{ nodes: '$(false)=10.0.0.1' }, /^--nodes: "\$\(false\)" does not begin with/],
    [{ sshUser: 'a b' }, /^--ssh-user: "a b" is not a valid user name/],
    [{ sshSudo: 'maybe' }, /^--ssh-sudo: "maybe" is none of yes, no, prompt, env:NAME, file:PATH$/],
    [{ sshSudo: 'env:1x' }, /^--ssh-sudo: ssh\.sudo\.password\.env: is not a valid variable name/],
    [{ tls: 'mutal' }, /^--tls: "mutal" is not one of .*did you mean mutual\?$/],
  ])('an invalid flag fails the command with exit code 2: %j', async (wrong, message) => {
    await expect(answers({ ...needed, ...wrong })).rejects.toMatchObject({
      exitCode: 2,
      message: expect.stringMatching(message) as string,
    })
  })

  test('a missing key file fails the command', async () => {
    await expect(answers({ ...needed, sshKey: '/gone' }, undefined, false)).rejects.toMatchObject({
      exitCode: 2,
      message: '--ssh-key: there is no file /gone',
    })
  })

  test.each([
    [join(homedir(), '.ssh/id'), '~/.ssh/id'],
    ['~/.ssh/id', '~/.ssh/id'],
    ['/srv/key', '/srv/key'],
  ])('a key %s is written as %s', async (key, written) => {
    expect((await answers({ ...needed, sshKey: key })).raw).toMatchObject({ ssh: { key: written } })
  })

  test('the SSH port is written as a number', async () => {
    expect((await answers({ ...needed, sshPort: '2222' })).raw).toMatchObject({ ssh: { port: 2222 } })
  })

  test.for(['0', '70000', 'ssh', '22x'])('the SSH port %s is refused', async (sshPort) => {
    await expect(answers({ ...needed, sshPort })).rejects.toThrow(/^--ssh-port: /)
  })

  test('the path of a key is written relative to the inventory', async () => {
    const { raw } = await answers({ ...needed, sshKey: 'id' })
    const { key } = raw['ssh'] as { key: string }
    expect(key).toMatch(/^\.\.?\//)
    expect(join('/srv/prod', key)).toBe(join(process.cwd(), 'id'))
  })
})

describe('on a terminal', () => {
  test('asks each question once, and Enter accepts the default', async () => {
    const { raw, asked } = await answers({}, ['prod', '3.6.18', '10.0.0.1', '', '', '', ''])
    expect(raw).toEqual({ cluster: 'prod', version: '3.6.18', nodes: { node1: { address: '10.0.0.1' } } })
    expect(asked).toHaveLength(7)
    expect(asked.at(-1)).toBe('TLS: mutual, server or off (Enter: mutual)')
  })

  test('Enter gives a release of etcd without known bugs', async () => {
    const { raw } = await answers({ cluster: 'prod', nodes: '10.0.0.1', yes: true }, [''])
    expect(releaseProblems(String(raw['version']))).toEqual([])
  })

  test('explains an invalid answer and asks again', async () => {
    const { raw, printed, left } = await answers({ etcd: '3.6.18', nodes: '10.0.0.1', yes: true }, [
      '',
      'a/b',
      ' prod ',
    ])
    expect(raw).toMatchObject({ cluster: 'prod' })
    expect(printed).toEqual(['an answer is required', expect.stringContaining('"a/b" contains "/"')])
    expect(left).toEqual([])
  })

  test('with --yes, asks only required questions without a flag', async () => {
    const { raw, asked } = await answers({ cluster: 'prod', nodes: '10.0.0.1', sshSudo: 'no', yes: true }, ['3.6.18'])
    expect(raw).toMatchObject({ version: '3.6.18', ssh: { sudo: false } })
    expect(asked).toEqual(['Full version of etcd (Enter: 3.6.18)'])
  })
})
