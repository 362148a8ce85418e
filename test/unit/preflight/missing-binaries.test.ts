import { expect, test } from 'vitest'

import type { Node } from '#inventory/model.ts'
import type { ObservedFile } from '#observe/state.ts'
import { missingBinaries } from '#preflight/missing-binaries.ts'
import { cluster, host } from '../observe/samples.ts'

const program: ObservedFile = { type: 'file', mode: 0o755, owner: 'root', group: 'root', size: 1, modifiedS: 1 }

test.each([
  ['/usr/bin', ['etcd', 'etcdctl'], []],
  ['/usr/bin', ['etcd'], ['/usr/bin/etcdctl does not exist, but the inventory sets binaries.installed']],
  ['/usr/bin', [], ['/usr/bin/etcd and /usr/bin/etcdctl do not exist, but the inventory sets binaries.installed']],
  [undefined, [], []],
])('binaries.installed %s, with %j on the host', (installed, names, messages) => {
  const of = cluster(installed === undefined ? {} : { binaries: { installed } })
  const files = new Map(names.map((name) => [`/usr/bin/${name}`, program]))
  const found = missingBinaries(of, of.nodes[0] as Node, host(of, 'node1', { files }))
  expect(found.map(({ error }) => error.message)).toEqual(messages)
})
