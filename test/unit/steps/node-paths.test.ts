import { expect, test } from 'vitest'

import type { DesiredState } from '#desired/state.ts'
import { allWaves } from '#engine/plan.ts'
import { backUpData } from '#features/addresses/back-up-data.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { hostProbe } from '#observe/probe/host.ts'
import type { ObservedFile, ObservedState, ReachedHost } from '#observe/state.ts'
import { stage, type Playbook } from '#steps/playbook.ts'
import down from '../../../playbooks/down.ts'
import { memberReplace } from '../../../playbooks/member-add.ts'
import memberRemove from '../../../playbooks/member-remove.ts'
import up from '../../../playbooks/up.ts'
import upgrade from '../../../playbooks/upgrade.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { desiredState } from '../desired/samples.ts'
import { cluster, etcd, host, memberEntries, stopped, unit } from '../observe/samples.ts'

/** Every node has its own directories, so no change may name those of the cluster. */
const names = ['node1', 'node2', 'node3']
const of = cluster({
  paths: { data: '/srv/common', wal: '/srv/common-log' },
  nodes: Object.fromEntries(
    names.map((name, index) => [
      name,
      { address: `10.0.0.${index + 1}`, paths: { data: `/data/${name}`, wal: `/log/${name}` } },
    ]),
  ),
})
const node3 = of.nodes[2]!
const formed = { kind: 'formed', token: 't', clusterId: 'cc' } as const
const folder: ObservedFile = { type: 'directory', mode: 0o700, owner: 'etcd', group: 'etcd', size: 1, modifiedS: 0 }

const blank = all((name) => ({
  ...stopped(of, name),
  unit: unit({ loaded: false, active: 'inactive', enabled: false }),
  dataEntries: [],
  formed: undefined,
}))
const deployed = all((name) =>
  host(of, name, {
    files: new Map([`/data/${name}/member`, `/data/${name}/member/snap`].map((path) => [path, folder])),
    walEntries: ['member'],
    upgrade: { snapshotIndex: 0n, waiting: usualRelease, installed: usualRelease, freeKiB: Infinity },
  }),
)
const withoutNode3 = all((name) => ({
  ...(deployed.hosts.get(name) as ReachedHost),
  etcd: etcd(of, name, { members: memberEntries(of).slice(0, 2) }),
}))
const withoutQuorum = all((name) => ({
  ...(deployed.hosts.get(name) as ReachedHost),
  etcd: undefined,
  space: new Map([`/data/${name}`, `/log/${name}`].map((path) => [path, { freeKiB: 1e9, fileSystem: 'ext4' }])),
  recovery: { tools: [], chains: [], rules: [], dataKiB: 1000 },
}))
const copying = { name: 'copy', stages: [stage('the data is copied', [backUpData('member.copy')])] }
const restores = { file: '/backup.db', sizeBytes: 4096, sha256: 'ab'.repeat(32), isProven: true }

test.each<[string, Pick<Playbook, 'stages'>, ObservedState, Partial<DesiredState>?]>([
  ['up', up, blank, { formation: { kind: 'bootstrap', token: 't' } }],
  ['snapshot restore', up, blank, { formation: { kind: 'bootstrap', token: 't' }, restores }],
  ['upgrade', upgrade({ past: 1000n }), deployed],
  ['member replace', memberReplace({ id: 'c3' }), deployed, { joins: 'node3' }],
  ['member remove', memberRemove, withoutNode3, { cluster: withoutNode(of, 'node3'), leaves: { id: 'c3', ...node3 } }],
  ['change-ip without quorum', copying, withoutQuorum],
  ['down', down({ purge: false }), deployed],
  ['down --purge', down({ purge: true }), deployed],
])('%s uses the directories of each node', (_, playbook, from, parts) => {
  let now = from
  const scripts = playbook.stages.flatMap((each) => {
    const changes = allWaves(each, { ...desiredState(of, now, formed), ...parts }, now).flat()
    now = changes.reduce((state, change) => change.predict(state), now)
    return changes.map(({ host: on, what, script }) => ({
      on,
      text: JSON.stringify([what, script.args, script.files]),
    }))
  })
  expect(scripts.filter(({ text }) => text.includes('/srv/common'))).toEqual([])
  const using = scripts.filter(({ text }) => /\/(data|log)\/node/.test(text))
  expect(using.length).toBeGreaterThan(0)
  for (const { on, text } of using)
    expect(text.match(/\/(data|log)\/node./g)?.every((path) => path.endsWith(on))).toBe(true)
})

test('the probe of a host reads the directories of its node', () => {
  const args = of.nodes.map((node) => hostProbe(of, node).script.args?.join(' '))
  expect(args.map((text) => [...new Set(text?.match(/\/(data|log|srv)\/\w+/g))])).toEqual(
    names.map((name) => [`/data/${name}`, `/log/${name}`]),
  )
})

function all(on: (name: string) => ReachedHost): ObservedState {
  return { hosts: new Map(names.map((name) => [name, on(name)])) }
}
