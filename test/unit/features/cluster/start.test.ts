import { expect, test } from 'vitest'

import { startTargets } from '#features/cluster/start.ts'
import { cluster, host, stopped } from '../../observe/samples.ts'

const of = cluster()
const names = ['node1', 'node2', 'node3']
const bare = (name: string) => stopped(of, name, { loaded: false })

test.each([
  ['all members, without --on', undefined, [], names, []],
  ['the others, if one host was reinstalled', undefined, ['node1'], ['node2', 'node3'], ['node1']],
  ['the nodes of --on, whatever the state of the others', ['node2'], ['node1'], ['node2'], []],
  ['none, if the nodes of --on were reinstalled', ['node1'], ['node1', 'node2'], [], ['node1']],
  ['all members, if no host has etcd: there is no cluster yet', undefined, names, names, []],
])('start starts %s', (_, on, without, targets, notInstalled) => {
  const hosts = new Map(names.map((name) => [name, without.includes(name) ? bare(name) : host(of, name)]))
  const found = startTargets(names, on && new Set(on), { hosts })
  expect({ ...found, targets: [...found.targets] }).toEqual({ targets, notInstalled })
})
