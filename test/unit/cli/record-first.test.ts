import { mkdtempSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, test, vi } from 'vitest'

import { changeIp } from '#features/addresses/command.ts'
import { memberReplace } from '#features/members/replace.ts'
import { upgrade } from '#features/upgrade/command.ts'
import { upgradeProbe } from '#features/upgrade/probe.ts'
import * as connect from '#host/connect.ts'
import { loadInventory } from '#inventory/load.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { readOperation } from '#state/record-file.ts'
import { FakeCluster } from './fake-cluster.ts'

const inventory = `export default {
  cluster: 'prod',
  version: '3.6.18',
  tls: { mode: 'off' },
  binaries: { installed: '/usr/bin' },
  nodes: {
    node1: { address: '10.0.0.1' },
    node2: { address: '10.0.0.2' },
    node3: { address: '10.0.0.3' },
  },
}
`
let file: string
let fake: FakeCluster
let stdout: string

beforeEach(async () => {
  const directory = mkdtempSync(join(tmpdir(), 'record-first-'))
  vi.stubEnv('XDG_STATE_HOME', join(directory, 'state'))
  stdout = ''
  vi.spyOn(process.stdout, 'write').mockImplementation((text) => {
    stdout += String(text)
    return true
  })
  file = join(directory, 'inventory.ts')
  writeFileSync(file, inventory)
  fake = new FakeCluster(await loadInventory(file, { connects: false }))
  vi.spyOn(connect, 'connectAll').mockImplementation(async (targets) => fake.connections(targets.keys()))
})
afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
})

const common = () => ({ inventory: file, json: true, yes: true, snapshot: false }) as const

test.each([
  ['member replace', (more: object) => memberReplace('node3', { ...common(), with: '10.0.0.9', ...more })],
  ['change-ip', (more: object) => changeIp({ ...common(), node: 'node3', address: '10.0.0.9', ...more })],
  ['upgrade', (more: object) => upgrade('3.6.19', { ...common(), ...more })],
])('%s can be cancelled after it was killed right after the edit of the inventory', async (name, run) => {
  const isEdited = (): boolean => readFileSync(file, 'utf8') !== inventory
  const binariesProbe = upgradeProbe(clusterOn(await loadInventory(file, { connects: false }), 'node1')).script.text
  fake.prints = (_, { text }) => {
    if (isEdited()) throw new Error('killed')
    return text === binariesProbe ? 'installed 3.6.19\n' : undefined
  }
  await run({}).catch(() => 1)
  expect(isEdited(), stdout).toBe(true)
  const record = join(file, '..', '.etcd-deploy', 'prod.operation.json')
  expect(await readOperation(record)).toMatchObject({ name })
  fake.prints = () => undefined
  // Node caches the module of the old path.
  const edited = file
  file = join(file, '..', 'edited.ts')
  renameSync(edited, file)
  expect(await run({ abort: true }), stdout).toBe(0)
  expect(readFileSync(file, 'utf8')).toBe(inventory)
  expect(await readOperation(record)).toBeUndefined()
  expect(fake.done).toEqual([])
})
