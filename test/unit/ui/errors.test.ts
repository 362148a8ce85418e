import { describe, expect, test } from 'vitest'

import { DeployError, DeployErrors } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { noColors } from '#ui/colors.ts'
import { errorJson, exitCodeOf, wordError } from '#ui/errors.ts'

const portTaken = new DeployError({
  message: 'the peer port is taken',
  host: 'node2',
  tried: 'listen on 10.0.0.2:2380',
  answered: 'bind: address already in use\n',
  next: ["See who listens: ss -ltnp 'sport = :2380'", 'Or set nodes.node2.peer.port.'],
})

describe('for people', () => {
  test('an error shows the host, the attempt, the answer and the next steps', () => {
    expect(wordError(portTaken, noColors)).toBe(
      [
        '✖ node2: the peer port is taken',
        '    tried     listen on 10.0.0.2:2380',
        '    answered  bind: address already in use',
        "    next      See who listens: ss -ltnp 'sport = :2380'",
        '              Or set nodes.node2.peer.port.',
      ].join('\n'),
    )
  })

  test('a malicious answer of a host is cleaned and cut', () => {
    const answered = `\u001b[2J\u001b]0;title\u0007${Array.from({ length: 100 }, (_, index) => `line ${index}`).join('\n')}`
    const text = wordError(new DeployError({ message: 'failed\u001b[31m', answered }), noColors)
    expect(text).not.toContain('\u001b')
    expect(text).toContain('answered  … 80 earlier lines')
    expect(text).toContain('line 99')
    expect(text.split('\n')).toHaveLength(22)
  })

  test('the same problem of several hosts is shown once', () => {
    const facts = { message: 'no sudo', tried: 'sudo -n true', next: 'Set ssh.sudo.' }
    const problems = [
      new DeployError({ ...facts, host: 'node1' }),
      new DeployError({ message: 'clock is wrong', host: 'node2' }),
      new DeployError({ ...facts, host: 'node3' }),
    ]
    expect(wordError(new DeployErrors('2 things stand in the way', problems), noColors)).toBe(
      [
        '2 things stand in the way',
        '',
        '✖ node1, node3: no sudo\n    tried     sudo -n true\n    next      Set ssh.sudo.',
        '',
        '✖ node2: clock is wrong',
      ].join('\n'),
    )
  })

  test('an unexpected error is reported as a bug, with its stack and cause', () => {
    const text = wordError(new TypeError('x is undefined', { cause: new Error('deeper') }), noColors)
    expect(text).toMatch(/^✖ TypeError: x is undefined\n {4}at .*errors\.test\.ts/)
    expect(text).toContain('caused by Error: deeper')
    expect(text).toContain('a bug in etcd-deploy')
  })

  test('a thrown value that is not an Error is shown as text', () => {
    expect(wordError('oops', noColors)).toContain('✖ thrown: oops')
  })
})

describe('for programs', () => {
  test('an error has its facts as fields', () => {
    expect(errorJson(portTaken)).toEqual({
      code: 'failed',
      message: 'the peer port is taken',
      exitCode: 1,
      host: 'node2',
      tried: 'listen on 10.0.0.2:2380',
      answered: 'bind: address already in use\n',
      next: ["See who listens: ss -ltnp 'sport = :2380'", 'Or set nodes.node2.peer.port.'],
    })
  })

  test('several problems are listed under `problems`', () => {
    const refused = new DeployError({ message: 'no quorum', exitCode: 3 })
    const json = errorJson(new DeployErrors('two', [portTaken, refused]))
    expect(json).toMatchObject({ message: 'two', exitCode: 3, problems: [{ host: 'node2' }, { exitCode: 3 }] })
  })

  test('the exit code is that of the error, or 1', () => {
    expect(exitCodeOf(new DeployError({ message: 'x', exitCode: 4 }))).toBe(4)
    expect(exitCodeOf(new TypeError('x'))).toBe(1)
  })
})

describe('the code of an error', () => {
  const locked = new DeployError({ code: 'cluster-locked', message: 'locked', next: 'wait', exitCode: 3 })
  const lost = new DeployError({ code: 'connection-lost', message: 'lost' })

  test('is the last line of the text, if it is specific', () => {
    expect(wordError(locked, noColors)).toBe(
      `✖ locked\n    next      wait\n    code      cluster-locked (${manual('docs/troubleshooting.md')})`,
    )
    expect(wordError(new DeployError({ message: 'locked' }), noColors)).toBe('✖ locked')
  })

  test.each([
    ['cluster-locked', locked],
    ['usage', new DeployError({ message: 'x', exitCode: 2 })],
    ['interrupted', new DeployError({ message: 'x', exitCode: 130 })],
    ['refused', new DeployError({ code: portTaken.code, message: 'made from a failure', exitCode: 3 })],
    ['connection-lost', new DeployErrors('the same twice', [lost, lost])],
    ['refused', new DeployErrors('different ones', [lost, locked])],
    ['internal-error', Object.assign(new Error('of Node.js'), { code: 'ENOENT' })],
  ])('is %s in JSON for %s', (code, error) => {
    expect(errorJson(error).code).toBe(code)
  })

  test('is in JSON for each of several problems', () => {
    const { problems } = errorJson(new DeployErrors('three', [lost, locked, portTaken]))
    expect(problems?.map(({ code }) => code)).toEqual(['connection-lost', 'cluster-locked', 'failed'])
  })
})
