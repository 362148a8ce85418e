import { expect, test } from 'vitest'

import type { HostReading } from '#engine/playbook.ts'
import { recoveryProbe } from '#features/addresses/probe.ts'
import { upgrading } from '#features/upgrade/recorded.ts'
import { reached } from '#observe/state.ts'
import type { ClusterChange } from '#session/stages/cluster-change.ts'
import { EtcdProvider } from '#session/stages/etcd-provider.ts'
import { singleChange } from '#session/stages/scope.ts'
import { openState } from '#state/state.ts'
import { usualRelease } from '../../../lab/releases/versions.ts'
import { cluster } from '../../observe/samples.ts'

const of = cluster()

test.each<[string, ClusterChange, string, object]>([
  ['upgrade', upgrading, `installed ${usualRelease}\n`, { upgrade: { installed: usualRelease } }],
  ['recovery', { probes: [recoveryProbe] }, 'tool nft\n', { recovery: { tools: ['nft'] } }],
])('the probe %s of a change runs, and sets its field of the host', (name, change, stdout, fields) => {
  const { signal } = new AbortController()
  const provider = new EtcdProvider(
    { cluster: of, emit: () => {}, signal, scope: singleChange, ...change },
    openState(of),
  )
  expect(provider.probes('node1', 'during changes').map((probe) => probe.name)).toEqual(['host', 'etcd', name])
  const output = { code: 0, stdout: '', firstLineAtMs: 0 }
  const outputs = { host: output, [name]: { ...output, stdout } }
  const reading: HostReading = { kind: 'read', outputs, startedAtMs: 0, endedAtMs: 0 }
  expect(reached(provider.observedFrom(new Map([['node1', reading]])), 'node1')).toMatchObject(fields)
})
