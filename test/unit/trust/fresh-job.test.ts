import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'

import { changeIp } from '#features/addresses/command.ts'
import { rotateCerts } from '#features/certificates/rotate/command.ts'
import { tlsEnable } from '#features/certificates/tls-enable/command.ts'
import { memberReplace } from '#features/members/replace.ts'
import { upgrade } from '#features/upgrade/command.ts'
import { connectAll } from '#host/connect.ts'
import { loadInventory } from '#inventory/load.ts'
import type { Cluster } from '#inventory/model.ts'
import { onlyEndpoints, endpointsAfterMove } from '#inventory/move.ts'
import { bundleOf } from '#pki/certificate.ts'
import { createPki } from '#pki/open.ts'
import type { PkiStore } from '#pki/store.ts'
import { runOperation, type BeforeRun } from '#session/operation/run.ts'
import { FakeCluster } from '../cli/fake-cluster.ts'

// A job in CI has the inventory and pki/, but no operation record. Each run here ends once it has accepted the hosts' one.
vi.mock('#host/connect.ts')
vi.mock('#session/operation/run.ts')
const real = await vi.importActual<{ runOperation: typeof runOperation }>('#session/operation/run.ts')

const since = '2026-11-21T12:00:00.000Z'
const tls = { key: 'ecdsa-p256', subject: {}, caYears: 1, leafDays: 9 } as const
let folder: string
let store: PkiStore
let cluster: Cluster
let fake: FakeCluster
let printed: string

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'fresh-job-'))
  vi.stubEnv('XDG_STATE_HOME', join(folder, 'state'))
  printed = ''
  vi.spyOn(process.stdout, 'write').mockImplementation((text) => Boolean((printed += String(text))))
  cluster = await inventoryWith('first', {})
  fake = new FakeCluster(cluster)
  vi.mocked(connectAll).mockImplementation(async (targets) => fake.connections(targets.keys()))
  store = await createPki(join(folder, 'pki'), 'prod', tls, new Date())
  await store.records.rememberFormed({ clusterId: 'cc', token: 't', formedAt: new Date() })
})
afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
  rmSync(folder, { recursive: true })
})

function inventoryWith(name: string, keys: object): Promise<Cluster> {
  const nodes = Object.fromEntries([1, 2, 3].map((n) => [`node${n}`, { address: `10.0.0.${n}` }]))
  const inventory = { cluster: 'prod', version: '3.6.18', binaries: { installed: '/usr/bin' }, nodes, ...keys }
  writeFileSync(join(folder, `${name}.json`), JSON.stringify(inventory))
  return loadInventory(join(folder, `${name}.json`), { connects: false })
}

function claim(record: object, hosts = ['node1', 'node2', 'node3']): void {
  const text = JSON.stringify({ since, finish: 'etcd-deploy', ...record })
  const file = { type: 'regular file', text, mode: 0o600, owner: 'root|root' } as const
  for (const host of hosts) fake.hosts.get(host)?.files.set('/var/lib/etcd-deploy/etcd/operation.json', file)
}

type Command = (options: { inventory: string; json: true; yes: true }) => Promise<number>

/** Returns the record with which the command would resume. */
async function resumed(command: Command, keys: object = {}): Promise<BeforeRun['resumedRecord'] | 'refused'> {
  let own: BeforeRun['resumedRecord']
  vi.mocked(runOperation).mockImplementation((session, options, operation) =>
    real.runOperation(session, options, { ...operation, decide: async (found) => void (own = found.resumedRecord) }),
  )
  const code = await command({ inventory: (await inventoryWith('job', keys)).file, json: true, yes: true })
  if (code === 3 && printed.includes('"code":"operation-claimed"')) return 'refused'
  expect(code, printed).toBe(0)
  return own
}

/** Like every release at a pause. */
function handOut(): void {
  mkdirSync(join(store.folder, 'clients'), { recursive: true, mode: 0o700 })
  writeFileSync(join(store.folder, 'clients/ca.crt'), bundleOf(store.clientTrust()), { mode: 0o600 })
}

describe('rotate-certs --ca --continue', () => {
  const [name, stage] = ['rotate-certs --ca', 'members trust the old and the new CA']
  const args = { from: 1, direction: 'forward' }
  const pause = { operation: name, since, args, stage }
  const run = () => resumed((options) => rotateCerts({ ...options, ca: true, continue: true }))
  const beginCa = () => store.beginCa({ from: 'new', ...tls, years: 1, notBefore: new Date() })

  test('is refused if pki/ has no next CA', async () => {
    claim({ name, args, told: [stage] })
    expect(await run()).toBe('refused')
  })

  test('passes the pause that pki/ has recorded, and takes the old CA from there', async () => {
    await beginCa()
    await store.records.rememberPause(pause)
    claim({ name, args: { ...args, from: 2 }, told: [stage, 'certificates of the new CA'] })
    expect(await run()).toMatchObject({ args: { from: 1 }, told: [stage] })
  })

  test.each<[string, () => unknown]>([
    ['only the hosts claim', () => {}],
    ['an earlier rotation has announced', () => store.records.rememberPause({ ...pause, since: '2020' }).then(handOut)],
  ])('passes no pause that %s', async (_, prepare) => {
    await beginCa()
    await prepare()
    claim({ name, args, told: [stage] })
    expect(await run()).toMatchObject({ told: [] })
  })

  test.each([[[stage]], [[]]])('passes the pause of an older release if it has printed it: %j', async (told) => {
    await beginCa()
    handOut()
    claim({ name, args, told })
    expect(await run()).toMatchObject({ told })
  })

  test('passes no later pause of an older release because one host claims it', async () => {
    await beginCa()
    handOut()
    claim({ name, args, told: [stage] })
    claim({ name, args, told: [stage, 'certificates of the new CA'] }, ['node1'])
    expect(await run()).toMatchObject({ told: [stage] })
  })

  test('does not roll back because a host says so', async () => {
    await beginCa()
    await store.records.rememberPause(pause)
    claim({ name, args: { ...args, direction: 'back' } })
    expect(await run()).toBe('refused')
  })

  test.each(['back', 'forward'])('resumes the rollback in pki/ if the hosts say %s', async (direction) => {
    await beginCa()
    await store.records.rememberPause({ ...pause, args: { ...args, direction: 'back' } })
    claim({ name, args: { ...args, direction } })
    expect(await run()).toMatchObject({ args: { direction: 'back' } })
  })

  test('resumes the last stage, but refuses the same record after the end', async () => {
    await store.issueFrom(await beginCa())
    handOut()
    await store.trustOnly([2])
    claim({ name, args })
    expect(await run()).toMatchObject({ args: { from: 1 } })
    handOut()
    expect(await run()).toBe('refused')
  })
})

describe('tls enable --continue', () => {
  const record = { name: 'tls enable', args: { mode: 'server' } }
  const run = (mode: string) => resumed((options) => tlsEnable({ ...options, continue: true }), { tls: { mode } })

  test.each([
    ['server', expect.objectContaining({ told: [] })],
    ['mutual', 'refused'],
    ['off', 'refused'],
  ])('with the mode %s in the inventory', async (mode, expected) => {
    claim(record)
    expect(await run(mode)).toEqual(expected)
  })

  test.each(['server', 'off'])(
    'passes the pause that pki/ has recorded, with the mode %s in the inventory',
    async (mode) => {
      await store.records.rememberPause({ operation: record.name, since, args: record.args, stage: 'paused' })
      claim(record)
      expect(await run(mode)).toMatchObject({ ...record, told: ['paused'] })
    },
  )
})

test.each([
  ['the inventory has the release', '3.6.19', '3.6.19', ['node1'], true],
  ['the inventory has another one', '3.6.19', '3.6.18', undefined, false],
  ['most hosts claim the older release of the inventory', '3.6.1', '3.6.1', undefined, true],
  ['one host claims the older release of the inventory', '3.6.1', '3.6.1', ['node1'], false],
])('upgrade without a release if %s', async (_, to, version, hosts, resumes) => {
  claim({ name: 'upgrade', args: { from: '3.6.18', to } }, hosts)
  const own = await resumed((options) => upgrade(undefined, options), { version })
  expect(own).toEqual(resumes ? expect.objectContaining({ args: { from: '3.6.18', to } }) : 'refused')
})

test('one host cannot downgrade members that are stopped', async () => {
  for (const host of fake.hosts.values()) host.runs = false
  claim({ name: 'upgrade', args: { from: '3.6.18', to: '3.6.1' } }, ['node1'])
  expect(await resumed((options) => upgrade(undefined, options), { version: '3.6.1' })).toBe('refused')
})

describe.each<[string, Command]>([
  ['change-ip', changeIp],
  ['member replace', (options) => memberReplace('node3', options)],
])('%s without the address', (name, command) => {
  test.each([true, false])('needs the new one in the inventory and the old one in pki/: %s', async (isInPki) => {
    const from = onlyEndpoints(cluster.nodes[2] ?? expect.fail())
    const to = endpointsAfterMove(from, { node: 'node3', address: '10.0.0.9' })
    if (isInPki) await store.records.recordMembers(cluster.nodes)
    claim({ name, args: { node: 'node3', id: 'a3', moves: [{ node: 'node3', from, to }] } })
    const nodes = { node1: { address: '10.0.0.1' }, node2: { address: '10.0.0.2' }, node3: { address: '10.0.0.9' } }
    expect(await resumed(command, { nodes })).toEqual(isInPki ? expect.objectContaining({ name }) : 'refused')
  })
})
