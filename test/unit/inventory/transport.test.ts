import { describe, expect, test } from 'vitest'

import { explain } from '#inventory/explain/cluster.ts'
import { minimal, refusals, resolved, withNode } from './samples.ts'

const openssh = { transport: 'openssh' }

describe('the SSH client', () => {
  test('is the library, unless the inventory sets another one for all nodes or for one', () => {
    const transports = (raw: Record<string, unknown>) => resolved(raw).nodes.map(({ ssh }) => ssh.transport)
    expect(transports(minimal())).toEqual(['ssh2', 'ssh2', 'ssh2'])
    expect(transports(minimal({ ssh: openssh }))).toEqual(['openssh', 'openssh', 'openssh'])
    expect(transports(withNode({ address: '10.0.0.2', ssh: openssh }))).toEqual(['ssh2', 'openssh', 'ssh2'])
    const back = withNode({ address: '10.0.0.2', ssh: { transport: 'ssh2' } }, { ssh: openssh })
    expect(transports(back)).toEqual(['openssh', 'ssh2', 'openssh'])
  })

  test('is also used for jump hosts', () => {
    const [node] = resolved(minimal({ ssh: { ...openssh, jump: ['gate', { host: 'inner' }] } })).nodes
    expect(node?.ssh.jump.map(({ transport }) => transport)).toEqual(['openssh', 'openssh'])
  })

  test('is listed with its origin', () => {
    const raw = withNode({ address: '10.0.0.2', ssh: openssh })
    const listed = explain(resolved(raw), raw, '').filter(({ path }) => path.at(-1) === 'transport')
    expect(listed.map(({ value, from }) => [value, from])).toEqual([
      ['ssh2', { kind: 'default' }],
      ['openssh', { kind: 'node', at: 'nodes.node2.ssh.transport' }],
      ['ssh2', { kind: 'default' }],
    ])
  })

  test('has a suggestion for a typo', () => {
    expect(refusals(minimal({ ssh: { transport: 'opensh' } }))).toEqual([
      expect.stringMatching(/^ssh\.transport: .*did you mean openssh\?/),
    ])
    expect(refusals(minimal({ ssh: { transpot: 'openssh' } }))).toEqual([
      expect.stringMatching(/^ssh\.transpot: .*did you mean transport\?/),
    ])
  })
})

describe('secrets with the installed ssh', () => {
  const reason = 'cannot be used with the installed ssh (ssh.transport: openssh)'
  test.each<[string, unknown, string[]]>([
    ['a common password', minimal({ ssh: { ...openssh, password: 'prompt' } }), ['ssh.password']],
    ['a passphrase', minimal({ ssh: { ...openssh, passphrase: { env: 'P' } } }), ['ssh.passphrase']],
    [
      'the password of a node',
      withNode({ address: '10.0.0.2', ssh: { password: 'prompt' } }, { ssh: openssh }),
      ['nodes.node2.ssh.password'],
    ],
    [
      'a common password, if only one node uses the installed ssh',
      withNode({ address: '10.0.0.2', ssh: openssh }, { ssh: { password: 'prompt' } }),
      ['ssh.password'],
    ],
    [
      'the password of a jump host',
      minimal({ ssh: { ...openssh, jump: ['gate', { host: 'inner', password: 'prompt' }] } }),
      ['ssh.jump[1].password'],
    ],
  ])('rejects %s', (_, raw, places) => {
    expect(refusals(raw)).toEqual(places.map((place) => `${place}: ${reason}`))
  })

  test('accepts secrets for the library and for sudo', () => {
    expect(refusals(minimal({ ssh: { password: 'prompt' } }))).toEqual([])
    expect(refusals(minimal({ ssh: { ...openssh, user: 'ops', sudo: { password: 'prompt' } } }))).toEqual([])
    const other = withNode({ address: '10.0.0.2', ssh: { password: 'prompt', transport: 'ssh2' } }, { ssh: openssh })
    expect(refusals(other)).toEqual([])
  })
})
