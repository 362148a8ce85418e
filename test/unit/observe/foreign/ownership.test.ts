import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { dataOwnershipOf, ownershipOf, type Ownership, type HostPart } from '#observe/foreign/ownership.ts'
import type { ObservedFile, ReachedHost } from '#observe/state.ts'
import { cluster, host } from '../samples.ts'

const of = cluster()
const at = layoutOf(of)
const marked = (name: string): string => `# Managed by etcd-deploy for cluster ${name}; edits are lost.\n`
const file = (text = ''): ObservedFile => ({
  type: 'file',
  mode: 0o644,
  owner: 'root',
  group: 'root',
  size: text.length,
  modifiedS: 0,
  text,
})
const data = ['/var/lib/etcd/member', file()] as const
const dataDir = (path: string): string => `${marked(of.name)}ETCD_DATA_DIR=${path}\n`
const unit = (path: string): string =>
  `${marked(of.name)}RequiresMountsFor=${path}\nEnvironmentFile=/etc/etcd/etcd.env\nExecStart=/opt/etcd/bin/etcd\n`

const ours = { kind: 'ours', cluster: of.name } as const

test.each<[string, HostPart | 'data', (readonly [string, ObservedFile])[], Ownership, Partial<ReachedHost>?]>([
  ['no unit', 'unit', [], { kind: 'absent' }],
  ['our unit', 'unit', [[at.unit, file(marked(of.name))]], ours],
  ['settings of another cluster', 'settings', [[at.env, file(marked('other'))]], { kind: 'foreign', cluster: 'other' }],
  ['a wrapper made by hand', 'wrapper', [[at.wrapper, file('#!/bin/sh\n')]], { kind: 'foreign' }],
  ['no data', 'data', [], { kind: 'absent' }],
  ['data without a sign', 'data', [data], { kind: 'foreign' }],
  ['data beside a unit made by hand', 'data', [data, [at.unit, file('[Unit]\n')]], { kind: 'foreign' }],
  ['data beside our unit', 'data', [data, [at.unit, file(unit('/var/lib/etcd'))]], ours],
  [
    'data although our unit uses another directory',
    'data',
    [data, [at.unit, file(unit('/srv/etcd'))]],
    { kind: 'foreign' },
  ],
  ['data after a first start', 'data', [data, [at.wasReady, file()]], ours],
  ['data in the directory that our settings name', 'data', [data, [at.env, file(dataDir('/var/lib/etcd'))]], ours],
  [
    'data in a directory that our settings do not name',
    'data',
    [data, [at.env, file(dataDir('/srv'))]],
    { kind: 'foreign' },
  ],
  ['data on a host of the cluster', 'data', [data], ours, { formed: { cluster: of.name, clusterId: 'cc' } as never }],
])('finds the owner of %s (%s)', (_, part, files, expected, more = {}) => {
  const on = host(of, 'node1', { process: undefined, formed: undefined, files: new Map(files), ...more })
  const own = clusterOn(of, 'node1')
  expect(part === 'data' ? dataOwnershipOf(own, on) : ownershipOf(of, on, part)).toEqual(expected)
})
