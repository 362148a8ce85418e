import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, test, vi } from 'vitest'

import { changeIp } from '#features/addresses/command.ts'
import { rotateCerts } from '#features/certificates/rotate/command.ts'
import { tlsEnable } from '#features/certificates/tls-enable/command.ts'
import { plan } from '#features/cluster/plan.ts'
import { execRolling } from '#features/exec/rolling.ts'
import { memberRemove } from '#features/members/remove-command.ts'
import { memberReplace } from '#features/members/replace.ts'
import { recover } from '#features/recovery/recover/command.ts'
import { status } from '#features/status/command.ts'
import { upgrade } from '#features/upgrade/command.ts'
import * as connect from '#host/connect.ts'
import { loadInventory } from '#inventory/load.ts'
import type { Cluster } from '#inventory/model.ts'
import { onlyEndpoints, endpointsAfterMove } from '#inventory/move.ts'
import { createPki, openPki } from '#pki/open.ts'
import { writeOperation } from '#state/record-file.ts'
import { FakeCluster } from '../cli/fake-cluster.ts'
import { marker } from './planted.ts'

const entry = (n: number): string => `    node${n}: { address: '10.0.0.${n}' },\n`
const inventory = (nodes: number[], tls = 'off'): string => `export default {
  cluster: 'prod',
  version: '3.6.18',
  tls: { mode: '${tls}' },
  binaries: { installed: '/usr/bin' },
  nodes: {
${nodes.map(entry).join('')}  },
}
`
const recordOnHost = '/var/lib/etcd-deploy/etcd/operation.json'
let folder: string
let file: string
let cluster: Cluster
let fake: FakeCluster
let printed: string
let files = 0

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'second-controller-'))
  vi.stubEnv('XDG_STATE_HOME', join(folder, 'state'))
  printed = ''
  for (const stream of [process.stdout, process.stderr])
    vi.spyOn(stream, 'write').mockImplementation((text) => Boolean((printed += String(text))))
  writeInventory(inventory([1, 2, 3]))
  cluster = await loadInventory(file, { connects: false })
  fake = new FakeCluster(cluster)
  vi.spyOn(connect, 'connectAll').mockImplementation(async (targets) => fake.connections(targets.keys()))
  const tls = { key: 'ecdsa-p256', subject: {}, caYears: 1, leafDays: 9 } as const
  const pki = await createPki(join(folder, 'pki'), 'prod', tls, new Date())
  await pki.records.rememberFormed({ clusterId: 'cc', token: 't', formedAt: new Date() })
})
afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
})

/** A process loads each module only once, so each text gets a new file. */
function writeInventory(text: string): void {
  writeFileSync((file = join(folder, `inventory${++files}.ts`)), text)
}

function plant(name: string, args: object, more: object = {}): void {
  const text = JSON.stringify({ name, args, finish: `etcd-deploy ${name}; echo ${marker}`, ...more })
  fake.hosts.get('node1')?.files.set(recordOnHost, { type: 'regular file', text, mode: 0o600, owner: 'root|root' })
}

const yes = () => ({ inventory: file, json: true, yes: true, snapshot: false }) as const
const localRecord = (): string => join(folder, '.etcd-deploy', 'prod.operation.json')
const node3 = () => cluster.nodes[2] ?? expect.fail()
const markerFile = (): string => join(folder, 'imported')
const job = {
  id: '0b1f7c52-3c0e-4a55-9d57-0d2d3a1f9e10',
  words: ['echo', marker],
  sudo: true,
  reboot: 'never',
  on: null,
}

/** Lines that create a file when the inventory is imported. */
function editWithCode() {
  const code = `(await import('node:fs')).writeFileSync(${JSON.stringify(markerFile())}, '')`
  return { before: [entry(2)], was: [`    node3: (${code}, { address: '10.0.0.3' }),\n`], is: [], after: [] }
}

function moveTo(address: string, advertise = [address]) {
  const from = onlyEndpoints(node3())
  const to = endpointsAfterMove(from, { node: 'node3', address })
  return [{ node: 'node3', from, to: { ...to, client: { ...to.client, advertise } } }]
}

test.each([
  ['status', () => status({ inventory: file })],
  ['plan', () => plan({ inventory: file })],
])('%s shows the record of a host as its claim, with a command that it has built itself', async (_, run) => {
  plant('upgrade', { from: '3.6.16', to: '3.6.18' })
  await run()
  expect(printed).not.toContain(marker)
  expect(printed).toMatch(/claimed by node1[^]*finish it: etcd-deploy upgrade 3\.6\.18\n/)
})

test.each([
  [
    'member remove',
    () => ({ node: 'node3', id: 'a3', host: node3() }),
    () => memberRemove(['node3'], { ...yes(), abort: true }),
  ],
  [
    'recover',
    () => ({ clusterId: 'cc', survivors: ['node1', 'node2'], gone: [node3()] }),
    () => recover({ ...yes(), abort: true }),
  ],
])('%s --abort cancels a claim without its edit of the inventory', async (name, args, run) => {
  writeInventory(inventory([1, 2]))
  await (await openPki(join(folder, 'pki'), 'prod'))?.records.recordMembers(cluster.nodes)
  plant(name, { ...args(), edit: editWithCode() })
  const code = await run()
  expect(existsSync(markerFile())).toBe(false)
  expect(code, printed).toBe(0)
  expect(readFileSync(file, 'utf8')).toBe(inventory([1, 2]))
  expect(printed).toContain("add node3 to nodes again: node3: { address: '10.0.0.3' }")
  expect([existsSync(localRecord()), fake.hosts.get('node1')?.files.has(recordOnHost)]).toEqual([false, false])
})

test('the lines in the local record are not imported before the user has agreed to them', async () => {
  writeInventory(inventory([1, 2]))
  const args = { node: 'node3', id: 'a3', host: node3(), edit: editWithCode() }
  await writeOperation(localRecord(), { name: 'member remove', args, finish: '', since: '', controller: '', told: [] })
  expect(await memberRemove(['node3'], { inventory: file, json: true, abort: true })).toBe(3)
  expect(printed).toContain('proposed edit')
  expect(existsSync(markerFile())).toBe(false)
})

test('the SSH options of a removed member come from the controller', async () => {
  const host = { ...node3(), ssh: { ...node3().ssh, proxyCommand: `echo ${marker}` } }
  plant('member remove', { node: 'node3', id: 'a3', host })
  Object.assign(fake.hosts.get('node3') ?? {}, { answers: false })
  expect(await memberRemove(['node3'], yes()), printed).toBe(0)
  expect(fake.members).toEqual(['node1', 'node2'])
  const left = (await openPki(join(folder, 'pki'), 'prod'))?.records.left
  expect(left?.map(({ node }) => node.ssh)).toEqual([node3().ssh])
})

test.each([
  [
    'nested in another claim',
    () =>
      plant(
        'member remove',
        { node: 'node3', id: 'a3' },
        { beneath: { name: 'exec --rolling', args: job, finish: marker } },
      ),
  ],
  ['that a new operation suspends', () => plant('exec --rolling', job)],
])('a claim %s does not become the local record', async (_, plantIt) => {
  plantIt()
  expect(await memberRemove(['node3'], yes()), printed).toBe(0)
  expect(existsSync(localRecord())).toBe(false)
  writeInventory(inventory([1, 2]))
  expect(await execRolling([], { ...yes(), continue: true })).toBe(3)
  expect(printed).toContain('"code":"operation-unfinished"')
  expect(printed).not.toContain(marker)
})

test.each<[string, string, () => object, () => Promise<number>]>([
  ['upgrade', 'no version', () => ({ from: '3.6.18', to: '3.6.1' }), () => upgrade(undefined, yes())],
  [
    'change-ip',
    'no address, although the inventory has it',
    () => ({ moves: moveTo('10.0.0.3'), copy: 'member.before-change-ip-20261121T120000Z' }),
    () => changeIp(yes()),
  ],
  ['change-ip', 'no address', () => ({ moves: moveTo('10.0.0.9') }), () => changeIp(yes())],
  [
    'change-ip',
    'fewer names than the claim has',
    () => ({ moves: moveTo('10.0.0.9', ['10.0.0.9', 'bank.example.com']) }),
    () => changeIp({ ...yes(), node: 'node3', address: '10.0.0.9' }),
  ],
  [
    'member replace',
    'no --with',
    () => ({ node: 'node3', id: 'a3', moves: moveTo('10.0.0.9') }),
    () => memberReplace('node3', yes()),
  ],
  [
    'member remove',
    'the name of another member',
    () => ({ node: 'node9', id: 'a2' }),
    () => memberRemove(['node9'], yes()),
  ],
  ['tls enable', '--continue', () => ({ mode: 'server' }), () => tlsEnable({ ...yes(), continue: true, pause: false })],
  ['tls enable', 'another mode', () => ({ mode: 'server' }), () => tlsEnable(yes())],
  ['recover', 'no --gone', () => ({ clusterId: 'cc', gone: [node3()] }), () => recover(yes())],
  ['recover', 'no --from', () => ({ clusterId: 'bb', source: { label: 'node1', revision: 1 } }), () => recover(yes())],
  [
    'rotate-certs --ca',
    '--continue',
    () => ({ from: 1, direction: 'forward' }),
    () => {
      writeInventory(inventory([1, 2, 3], 'mutual'))
      return rotateCerts({ ...yes(), ca: true, continue: true })
    },
  ],
])('%s --yes with %s does not act on a claim', async (name, _, args, run) => {
  plant(name, args())
  expect([await run(), fake.done], printed).toEqual([3, []])
  expect(printed).toContain('"code":"operation-claimed"')
  expect(readFileSync(file, 'utf8')).toContain("version: '3.6.18'")
  expect(existsSync(localRecord())).toBe(false)
})

test.each([
  ['--continue', () => execRolling([], { ...yes(), continue: true })],
  ['other words', () => execRolling(['echo'], { ...yes(), sudo: true })],
])('exec --rolling --yes with %s refuses a claim with the code of 1.0.0', async (_, run) => {
  plant('exec --rolling', job)
  expect([await run(), fake.done, existsSync(localRecord())], printed).toEqual([3, [], false])
  expect(printed).toContain('"code":"operation-unfinished"')
})

test('a claim that a recovery has begun does not end a cluster that serves', async () => {
  const onHost = { host: 'node1', path: '/var/lib/etcd/member/snap/db', sizeBytes: 1, inode: '1' }
  plant('recover', { clusterId: 'cc', survivors: [], source: { label: 'node1', revision: 1 }, onHost })
  expect([await recover({ ...yes(), from: 'node1' }), fake.done], printed).toEqual([3, []])
  expect(printed).toContain('leader')
})

test('--abort does not write an address into the inventory that only a host names', async () => {
  plant('member replace', {
    node: 'node3',
    id: 'a3',
    moves: moveTo('10.6.6.6').map((move) => ({ ...move, from: move.to, to: move.from })),
  })
  expect(await memberReplace('node3', { ...yes(), abort: true }), printed).toBe(0)
  expect(readFileSync(file, 'utf8')).toBe(inventory([1, 2, 3]))
})
