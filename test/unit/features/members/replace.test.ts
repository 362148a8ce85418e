import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, test, vi } from 'vitest'

import { operationText } from '#engine/operation.ts'
import { oldHostOf } from '#features/members/old-host.ts'
import { memberReplace } from '#features/members/replace.ts'
import * as connect from '#host/connect.ts'
import { loadInventory } from '#inventory/load.ts'
import { endpointsAfterMove } from '#inventory/move.ts'
import { createPki } from '#pki/open.ts'
import { beginOperation } from '#session/operation/record.ts'
import { writeOperation } from '#state/record-file.ts'
import { coded, naming, type Facts } from '../../../facts.ts'
import { eventOnLine } from '../../../instruments/kill-events.ts'
import { expectProblem } from '../../../integration/support/run-events.ts'
import { FakeCluster } from '../../cli/fake-cluster.ts'
import { host } from '../../observe/samples.ts'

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
let folder: string
let file: string
let fake: FakeCluster
let stdout: string

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'member-replace-'))
  vi.stubEnv('XDG_STATE_HOME', join(folder, 'state'))
  stdout = ''
  vi.spyOn(process.stdout, 'write').mockImplementation((text) => {
    stdout += String(text)
    return true
  })
  file = join(folder, 'inventory.ts')
  writeFileSync(file, inventory)
  fake = new FakeCluster(await loadInventory(file, { connects: false }))
  vi.spyOn(connect, 'connectAll').mockImplementation(async (targets) => fake.connections(targets.keys()))
})
afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
})

async function replace(name: string, more: object = {}): Promise<number> {
  stdout = ''
  return memberReplace(name, { inventory: file, json: true, yes: true, snapshot: false, ...more })
}

function expectError(facts: Facts): void {
  expectProblem({ events: stdout.split('\n').flatMap((line) => eventOnLine(line) ?? []) }, facts)
}

/** Neither on the hosts nor in the inventory. */
function expectNothingWritten(): void {
  expect(fake.done).toEqual([])
  expect(fake.members).toContain('node3')
  expect(readFileSync(file, 'utf8')).toBe(inventory)
}

test('refuses an unreachable new host before it writes anything', async () => {
  fake.hosts.get('node3')!.answers = false
  expect(await replace('node3', { with: '10.0.0.9' })).toBe(1)
  expectError({ code: 'ssh-unreachable', host: 'node3' })
  expect(stdout).toContain('10.0.0.9')
  expectNothingWritten()
  expect(existsSync(recordFile())).toBe(false)
})

test('reads the hosts again before the removal, and refuses if another member has failed meanwhile', async () => {
  const settings = { key: 'ecdsa-p256', subject: {}, caYears: 1, leafDays: 9 } as const
  const pki = await createPki(join(folder, 'pki'), 'prod', settings, new Date())
  await pki.records.rememberFormed({ clusterId: 'cc', token: 't', formedAt: new Date() })
  const now = Date.now
  fake.before = () => {
    fake.hosts.get('node2')!.runs = false
    vi.spyOn(Date, 'now').mockImplementation(() => now() + 3000)
  }
  expect(await replace('node3'), stdout).toBe(3)
  expect(stdout).toContain('node3 cannot be replaced now')
  expect(fake.done).toContain('node1: write operation.json')
  expect(fake.members).toContain('node3')
})

test('says that an SSH address of its own may still lead to the old host', async () => {
  file = join(folder, 'forwarded.ts')
  writeFileSync(file, inventory.replace("'10.0.0.3'", "'10.0.0.3', ssh: { host: '127.0.0.1', port: 2203 }"))
  fake.hosts.get('node3')!.answers = false
  expect(await replace('node3', { with: '10.0.0.9' })).toBe(1)
  expect(stdout).toContain('set ssh.host and ssh.port of node3')
  expect(fake.done).toEqual([])
})

test('refuses the host of another member or cluster before it writes anything', async () => {
  expect(await replace('node3', { with: '10.0.0.2' })).toBe(3)
  expect(stdout).toContain('10.0.0.2 port 2380 belongs to node2')
  expectNothingWritten()
  const unit = fake.hosts.get('node3')!.files.get('/etc/systemd/system/etcd.service')!
  unit.text = '# Managed by etcd-deploy for cluster other; x\n'
  expect(await replace('node3', { with: '10.0.0.9' })).toBe(3)
  expectError(coded('foreign-unit', 'etcd.service', 'other'))
  expectNothingWritten()
})

test.each([
  ['continues during a paused CA rotation', 'rotate-certs --ca', 1, 'ssh-unreachable'],
  ['continues while tls enable is unfinished', 'tls enable', 1, 'ssh-unreachable'],
  ['refuses while a restore is unfinished', 'recover', 3, 'operation-unfinished'],
])('%s', async (_, name, exitCode, code) => {
  const operation = beginOperation({
    name,
    args: { from: 1, mode: 'mutual' },
    finish: `etcd-deploy ${name} --continue`,
  })
  await writeOperation(recordFile(), operation)
  const record = { type: 'regular file', text: operationText(operation), mode: 0o600, owner: 'root|root' } as const
  fake.hosts.get('node1')!.files.set('/var/lib/etcd-deploy/etcd/operation.json', record)
  fake.hosts.get('node3')!.answers = false
  // The new host does not answer.
  expect(await replace('node3', { with: '10.0.0.9' }), stdout).toBe(exitCode)
  expectError({ code })
  expectNothingWritten()
})

test.each([
  [['node1'], 3, 'operation-unfinished'],
  [['node1', 'node2'], 1, 'ssh-unreachable'],
])('sets a member up for an operation that only %j claim: exit code %i', async (claiming, exitCode, code) => {
  const operation = beginOperation({ name: 'tls enable', args: { mode: 'mutual' }, finish: 'etcd-deploy tls enable' })
  const record = { type: 'regular file', text: operationText(operation), mode: 0o600, owner: 'root|root' } as const
  for (const name of claiming) fake.hosts.get(name)!.files.set('/var/lib/etcd-deploy/etcd/operation.json', record)
  fake.hosts.get('node3')!.answers = false
  expect(await replace('node3', { with: '10.0.0.9' }), stdout).toBe(exitCode)
  expectError({ code })
})

test('begins a replacement again at another address, if no new member runs', async () => {
  const from = (await loadInventory(file, { connects: false })).nodes[2]!
  const move = { node: 'node3', from, to: endpointsAfterMove(from, { node: 'node3', address: '10.0.0.9' }) }
  const finish = 'etcd-deploy member replace node3'
  const operation = beginOperation({ name: 'member replace', args: { node: 'node3', id: 'a3', moves: [move] }, finish })
  await writeOperation(recordFile(), operation)
  fake.hosts.get('node3')!.answers = false
  expect(await replace('node3', { with: '10.0.0.8' }), stdout).toBe(1)
  expectError({ code: 'ssh-unreachable', tried: naming('10.0.0.8') })
  expectNothingWritten()
})

test('the old host goes by its address, unless the new one is the same', async () => {
  const cluster = await loadInventory(file, { connects: false })
  const from = cluster.nodes[2]!
  const moves = [{ node: 'node3', from, to: endpointsAfterMove(from, { node: 'node3', address: '10.0.0.9' }) }]
  const oldWith = (sshHost: string, ...addresses: string[]) => {
    const on = host(cluster, 'node3', { addresses: addresses.map((address) => ({ address, device: 'eth0' })) })
    return oldHostOf({ ...from, ssh: { ...from.ssh, host: sshHost } }, moves, { hosts: new Map([['node3', on]]) })
  }
  for (const sshHost of ['10.0.0.3', '10.0.0.9', 'new.example.org'])
    expect(oldWith(sshHost, '10.0.0.9')).toMatchObject({ name: '10.0.0.3', ssh: { host: '10.0.0.3' } })
  expect(oldWith('10.0.0.3', '10.0.0.9', '10.0.0.3')).toBeUndefined()

  // `pki/` knows the SSH address of the old host, unless the new one has taken it over.
  const named = (name: string) => ({ ...from, ssh: { ...from.ssh, host: name } })
  const recordedAs = (name: string) => oldHostOf(named('new.example.org'), moves, { hosts: new Map() }, [named(name)])
  expect(recordedAs('old.example.org')?.ssh.host).toBe('old.example.org')
  expect(recordedAs('new.example.org')?.ssh.host).toBe('10.0.0.3')
})

const recordFile = (): string => join(folder, '.etcd-deploy', 'prod.operation.json')
