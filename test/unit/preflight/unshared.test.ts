import { expect, test } from 'vitest'

import { stateFetchCommand } from '#preflight/unshared.ts'
import { cluster } from '../observe/samples.ts'

test.each([
  ['10.0.0.1', 22, 'deploy@10.0.0.1'],
  ['127.0.0.1', 2222, 'deploy@127.0.0.1:2222'],
  ['fd00::1', 2222, "'deploy@[fd00::1]:2222'"],
])('the advice to fetch the state keeps the login at %s, port %i', (host, port, expected) => {
  const of = cluster()
  const nodes = of.nodes.map((node) => ({ ...node, ssh: { ...node.ssh, user: 'deploy', host, port } }))
  expect(stateFetchCommand({ ...of, nodes }, 'node1')).toBe(`etcd-deploy state fetch ${expected}`)
})
