import { expect, test } from 'vitest'

import { minimal, refusals, withNode } from '../samples.ts'

const there = new Set(['/home/ana/.ssh/there'])
const around = { connects: true, exists: (path: string) => there.has(path) }
const key = '~/.ssh/gone'
const gone = 'there is no file /home/ana/.ssh/gone'

test.each<[string, unknown, string[]]>([
  ['for all nodes', minimal({ ssh: { key } }), [`ssh.key: ${gone}`]],
  [
    'for one node',
    withNode({ address: '10.0.0.2', ssh: { key } }, { ssh: { key: '~/.ssh/there' } }),
    [`nodes.node2.ssh.key: ${gone}`],
  ],
  [
    'for jump hosts',
    minimal({ ssh: { jump: [{ host: 'a' }, { host: 'b', key: './k' }] } }),
    ['ssh.jump[1].key: there is no file /home/ana/prod/k'],
  ],
  ['with no key of a list', minimal({ ssh: { key: [key, '/k'] } }), [`ssh.key: ${gone}, nor /k`]],
])('reports missing SSH keys %s', (_, raw, messages) => {
  expect(refusals(raw, around)).toEqual(messages)
})

test.each<[string, unknown]>([
  ['one key of a list exists', minimal({ ssh: { key: [key, '~/.ssh/there'] } })],
  ['only a default key is missing', minimal()],
  ['the inventory sets an agent', minimal({ ssh: { key, agent: true } })],
  ['the inventory sets a password for the node', withNode({ address: '10.0.0.2', ssh: { key, password: 'prompt' } })],
  [
    'no node uses the missing key',
    minimal({ ssh: { key }, nodes: { a: { address: '10.0.0.1', ssh: { key: '~/.ssh/there' } } } }),
  ],
])('reports nothing if %s', (_, raw) => {
  expect(refusals(raw, around)).toEqual([])
})

test('reports nothing if the command does not log in to hosts', () => {
  expect(refusals(minimal({ ssh: { key } }), { ...around, connects: false })).toEqual([])
})
