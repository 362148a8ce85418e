import * as fc from 'fast-check'
import { expect, test } from 'vitest'

import { operationText, type OperationRecord } from '#engine/operation.ts'
import { onlyEndpoints, endpointsAfterMove } from '#inventory/move.ts'
import { parseHostRecord } from '#observe/parse/host-record.ts'
import { abortLine, unfinishedOperation } from '#preflight/unfinished.ts'
import { operationKinds } from '#session/feature.ts'
import { isLongRun, runs } from '../../long-run.ts'
import { cluster, host } from '../observe/samples.ts'
import { anyText, hostileValues, marker, plantedEverywhere } from './planted.ts'

const of = cluster()
const node = of.nodes[2] ?? expect.fail()
const at = onlyEndpoints(node)
const moves = [{ node: 'node3', from: at, to: endpointsAfterMove(at, { node: 'node3', address: '10.0.0.9' }) }]
const ports = [{ node: 'node3', from: at, to: endpointsAfterMove(at, { node: 'node3', peerPort: 2480 }) }]
const sha256 = 'ab'.repeat(32)
const members = 'node1=https://10.0.0.1:2380,node2=https://[fd00::2]:2380'
const edit = { before: [], was: [`${marker}\n`], is: [], after: [] }
const backup = '2026-11-21T120000Z-node1'
const database = { host: 'node1', path: '/var/lib/etcd/member/snap/db', sizeBytes: 9, inode: '7' }
const saved = { host: 'node1', path: `/var/backups/etcd/cc/${backup}.db`, sizeBytes: 9 }
const file = `/${marker}.db`
const gone = [{ ...node, ssh: { ...node.ssh, proxyCommand: marker }, gone: true }]
const restore = { clusterId: 'cc', gone, survivors: ['node1', 'node2'], members, raise: 1e9, edit }
const job = { id: '0b1f7c52-3c0e-4a55-9d57-0d2d3a1f9e10', sudo: true, reboot: 'if-needed', on: ['node1'] }
const rotation = { name: 'rotate-certs --ca', args: { from: 1, direction: 'forward' }, finish: marker }

/** The records that this and the released versions write, with the marker in every part that a host must not supply. */
const records: [name: string, args: object, command: string][] = [
  ['adopt', {}, 'adopt --convert'],
  ['change-ip', { moves }, 'change-ip --map 10.0.0.3=10.0.0.9'],
  ['change-ip', { moves: ports, copy: 'member.before-change-ip-20261121T120000Z' }, 'change-ip node3 --peer-port 2480'],
  [
    'exec --rolling',
    { ...job, words: ['echo', marker] },
    'exec --rolling --reboot=if-needed --sudo --on node1 -- COMMAND',
  ],
  ['exec --rolling', { ...job, sudo: false, on: null, words: [] }, 'exec --rolling --reboot=if-needed'],
  ['member add', { node: 'node3' }, 'member add node3'],
  ['member add', { node: 'node3', at }, 'member add node3'],
  ['member remove', { node: 'node3', id: 'a3', host: gone[0], edit }, 'member remove node3'],
  ['member remove', { node: 'node3', id: '' }, 'member remove node3'],
  ['member replace', { node: 'node3', id: 'a3', moves: [] }, 'member replace node3'],
  ['member replace', { node: 'node3', id: 'a3', moves, at }, 'member replace node3 --with 10.0.0.9'],
  [rotation.name, rotation.args, 'rotate-certs --ca'],
  [rotation.name, { from: 1, direction: 'back' }, 'rotate-certs --ca --abort'],
  ['tls enable', { mode: 'server' }, 'tls enable --mode server'],
  ['upgrade', { from: '3.5.33', to: '3.6.18', past: '18446744073709551615' }, 'upgrade 3.6.18'],
  ['upgrade', { from: '3.6.18', to: '3.5.33', downgrade: 'begun' }, 'upgrade 3.5.33'],
  ['snapshot restore', { sha256, members }, 'snapshot restore FILE'],
  [
    'snapshot restore --replace',
    { ...restore, from: file, asked: file, sha256, source: { label: file, file, sha256, revision: 7 } },
    'snapshot restore --replace FILE --gone node3',
  ],
  [
    'snapshot restore --replace',
    {
      ...restore,
      from: backup,
      source: { label: backup, revision: 7 },
      onHost: saved,
      copy: { of: database, to: file },
    },
    `snapshot restore --replace ${backup} --gone node3`,
  ],
  [
    'recover',
    {
      ...restore,
      source: { label: 'node2', file, sha256, revision: 7 },
      rescued: { label: 'node1', file, sha256, revision: 8 },
    },
    'recover --gone node3 --from node2',
  ],
  [
    'recover',
    {
      ...restore,
      source: { label: 'node1', revision: 7 },
      onHost: database,
      replaced: { ...rotation, suspended: rotation },
    },
    'recover --gone node3 --from node1',
  ],
]

const stored = (name: string, args: object) => ({
  name,
  args,
  finish: `etcd-deploy status; echo ${marker}`,
  since: '2026-11-21T12:00:00.000Z',
  controller: 'ana@laptop',
  told: [marker],
  onHosts: true,
  beneath: rotation,
})
const read = (value: unknown): OperationRecord => parseHostRecord(of, JSON.stringify(value))

function expectHarmless(claim: OperationRecord): void {
  const text = operationText(claim)
  expect(claim).toMatchObject({
    claimed: true,
    told: [],
    finish: expect.stringMatching(/^(etcd-deploy [\w .,:=%@+-]+)?$/),
  })
  expect(text).not.toMatch(/[;$`'\\]|\.\.\/|[^\P{C}\n]/u)
  expect(text).not.toContain(`--${marker}`)
  expect(text.length).toBeLessThan(30_000)
  // A suspended claim is written back to the hosts.
  expect(parseHostRecord(of, text)).toEqual(claim)
}

test('the table has every operation', () => {
  expect(new Set(records.map(([name]) => name))).toEqual(new Set(operationKinds().keys()))
})

test.each(records)('the claim of %s keeps only checked values (%#)', (name, args, command) => {
  const claim = read(stored(name, args))
  expect(claim).toMatchObject({ name, finish: `etcd-deploy ${command}`, controller: 'ana@laptop' })
  expect(claim.suspended).toMatchObject({ finish: 'etcd-deploy rotate-certs --ca', claimed: true })
  expect(JSON.stringify(claim)).not.toMatch(new RegExp(`${marker}|onHosts`))
  expectHarmless(claim)
})

test.each(records)('no wrong or oversized value in any place of %s gets through (%#)', (name, args) => {
  // Only the name and the addresses of a dead host are read.
  const record = stored(name, 'gone' in args ? { ...args, gone: [{ name: 'node3', ...at }] } : { ...args, host: 1 })
  for (const [index, value] of hostileValues.entries())
    for (const [place, changed] of plantedEverywhere(record, value).entries())
      if (isLongRun || place % hostileValues.length === index) expectHarmless(read(changed))
})

test.each([
  ['no JSON', '{'],
  ['an unknown operation', JSON.stringify(stored('rm', {}))],
  ['a name from the prototype of objects', JSON.stringify(stored('constructor', {}))],
  ['more than a megabyte', JSON.stringify(stored('adopt', { more: 'x'.repeat(2 ** 20) }))],
  ['deeply nested lists', `{"name":"change-ip","args":{"moves":${'['.repeat(200_000)}${']'.repeat(200_000)}}}`],
  ['a thousand moves', JSON.stringify(stored('change-ip', { moves: Array.from({ length: 1000 }, () => moves[0]) }))],
  ...[
    '/etc/shadow',
    '/var/lib/other/member/snap/db',
    `/var/backups/other/${backup}.db`,
    `/var/backups/etcd/${backup}/../x`,
  ].map((path) => [`${path} as the source`, JSON.stringify(stored('recover', { onHost: { ...database, path } }))]),
])('a record with %s is unreadable, and suggests no command', (_, text = '') => {
  expect(parseHostRecord(of, text)).toMatchObject({ name: 'unreadable', finish: '', args: {} })
})

test('deeply nested records are cut off', () => {
  expectHarmless(parseHostRecord(of, `${'{"name":"adopt","beneath":'.repeat(20_000)}null${'}'.repeat(20_000)}`))
})

test('any text or JSON value in any place of a record gives a harmless claim', async () => {
  const record = fc.constantFrom(...records).map(([name, args]) => stored(name, args))
  await fc.assert(
    fc.property(record, fc.oneof(anyText, fc.jsonValue()), fc.nat(), (valid, value, place) => {
      const all = plantedEverywhere(valid, value)
      expectHarmless(read(all[place % all.length]))
    }),
    { numRuns: runs(300) },
  )
})

test('one host cannot hide the record of the others', () => {
  const claims = [stored('adopt', {}), rotation, rotation].map(read)
  const hosts = new Map(of.nodes.map(({ name }, index) => [name, host(of, name, { operation: claims[index] })]))
  expect(unfinishedOperation({ hosts }, undefined)?.name).toBe(rotation.name)
})

test('the command that cancels exec --rolling has no placeholder', () => {
  const claim = read(stored('exec --rolling', { ...job, reboot: 'never', on: null, words: ['true'] }))
  expect(abortLine(claim)).toBe('etcd-deploy exec --rolling --sudo --abort')
})
