import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { memberEnv } from '#deployed/member-env.ts'
import { unitText } from '#deployed/service/unit.ts'
import type { Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { writtenProblems } from '#preflight/written-settings.ts'
import { cluster, host } from '../observe/samples.ts'

const of = cluster()
const node = of.nodes[0] as Node
const at = layoutOf(of)
const unit = unitText(clusterOn(of, node), node, 252)
const env = memberEnv(clusterOn(of, node), node, {
  state: 'existing',
  token: 't',
  architecture: 'amd64',
  unit,
  trust: [],
})

function found(files: { env?: string; unit?: string }, running: Record<string, string> = env.environment): string[] {
  const file = { type: 'file' as const, mode: 0o640, owner: 'root', group: 'etcd', size: 1, modifiedS: 0 }
  const on = host(of, 'node1', {
    files: new Map([
      [at.env, { ...file, text: files.env ?? env.text }],
      [at.unit, { ...file, text: files.unit ?? unit }],
    ]),
    process: { executable: at.etcd, upS: 60, environment: running },
  })
  const problems = writtenProblems(of, { hosts: new Map([['node1', on]]) })
  for (const { error } of problems) expect(error).toMatchObject({ host: 'node1', exitCode: 3 })
  return problems.map(({ error }) => error.message)
}

test('the files that etcd-deploy writes are no reason to refuse a restart', () => {
  expect(found({})).toEqual([])
  expect(found({ env: `${env.text}ETCD_LOG_LEVEL=debug\n` })).toEqual([])
})

test.each<[string, { env?: string; unit?: string }, string]>([
  ['in the settings', { env: `${env.text}ETCD_FORCE_NEW_CLUSTER=true\n` }, `${at.env} sets ETCD_FORCE_NEW_CLUSTER`],
  ['in other settings', { env: `${env.text}ETCD_CONFIG_FILE=/etc/e.yml\n` }, `${at.env} sets ETCD_CONFIG_FILE`],
  [
    'as a flag of the unit',
    { unit: unit.replace(`ExecStart=${at.etcd}`, `ExecStart=${at.etcd} --force-new-cluster`) },
    `${at.unit} sets force-new-cluster`,
  ],
  [
    'as a variable of the unit',
    { unit: unit.replace('[Service]', '[Service]\nEnvironment=ETCD_UNSAFE_NO_FSYNC=true') },
    `${at.unit} sets ETCD_UNSAFE_NO_FSYNC`,
  ],
  [
    'as another identity',
    { env: env.text.replace(/^ETCD_NAME=.*$/m, 'ETCD_NAME=node9') },
    `${at.env} sets ETCD_NAME=node9`,
  ],
])('a setting that was added by hand %s refuses a restart', (_, files, message) => {
  const problems = found(files)
  expect(problems).toHaveLength(1)
  expect(problems[0]).toContain(message)
})
