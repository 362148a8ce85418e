import { randomBytes } from 'node:crypto'
import { symlinkSync, writeFileSync } from 'node:fs'
import { join, normalize } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'

import { array, assert, constantFrom, jsonValue, nat, oneof, property, string, uint8Array } from 'fast-check'
import { pack } from 'tar-stream'
import { beforeAll, describe, expect, test } from 'vitest'

import { Secret } from '#base/secret.ts'
import { sharedStatesIn } from '#deployed/shared-state-path.ts'
import { digestOf } from '#features/state/files.ts'
import { packArchive, unpackArchive } from '#features/state/format/archive.ts'
import { newKey, seal, unseal, type StateKey } from '#features/state/format/keyring.ts'
import { openSealed, type OpenedState } from '#features/state/format/stored.ts'
import { longestHistory } from '#features/state/history.ts'
import { HostStateFiles, idIn } from '#features/state/hosts/shelves.ts'
import { newestCopy } from '#features/state/takeover/copies.ts'
import type { RunOptions } from '#host/host.ts'
import { cpuStopwatch } from '../../clock.ts'
import { testSeed } from '../../instruments/seeded.ts'
import { runs } from '../../long-run.ts'
import { Controller, hostNames, inventory, quickVault, twoControllers, value } from '../features/state/controllers.ts'
import { temporaryFolder } from '../pki/openssl.ts'

// Root on a host chooses every byte before the authentication. Anyone who has had the passphrase chooses those after it.
const vault = quickVault()
const about = { serial: 1, by: 'ana@laptop', at: '2026-11-21T06:00:00.000Z', command: 'up' }
const entry = { id: 'a'.repeat(64), ...about }
const { sources: _, ...described } = inventory
const manifest = { format: 1, cluster: 'prod', ...about, parent: null, history: [], inventory: described }
const index = { revision: 1, authorities: [], leaves: [], revoked: [], closed: [] }
let key: StateKey
let good: Buffer

beforeAll(async () => {
  key = newKey(new Secret('one'), 2)
  good = await sealedWith({})
})

describe('before the authentication', () => {
  const edited = (from: string | RegExp, to: string): Buffer =>
    Buffer.from(good.toString('latin1').replace(from, to), 'latin1')

  test.for<[string, () => Buffer]>([
    ['twice the usual cost of scrypt', () => edited(' 2\n', ' 19\n')],
    ['a cost with many digits', () => edited(' 2\n', ` ${'9'.repeat(400)}\n`)],
    ['a negative cost', () => edited(' 2\n', ' -2\n')],
    ['a long salt', () => edited('scrypt ', 'scrypt AAAA')],
    ['another version', () => edited('/v1', '/v2')],
    ['a second recipient', () => edited('\n--- ', '\n-> X25519 AAAA\n\n--- ')],
    ['a million recipients', () => edited('\n--- ', `${'\n-> a\n'.repeat(1e6)}\n--- `)],
    ['no end of its first line', () => Buffer.alloc(32 * 2 ** 20, 'a')],
  ])('a header with %s is rejected at once, and without the passphrase', async ([, make]) => {
    const [sealed, cpuMs] = [make(), cpuStopwatch()]
    expect(await openSealed(sealed, () => Promise.reject(new Error('asked')))).toBe('damaged')
    expect(cpuMs()).toBeLessThan(1000)
  })

  test.for([
    ['', undefined],
    [`${entry.id}  -\n`, entry.id],
    ['unreadable\n', 'unreadable'],
    ['$(reboot)', 'unreadable'],
    ['a'.repeat(100_000), 'unreadable'],
  ] as const)('the ID of a state is a checksum: case %#', ([stdout, id]) => {
    expect(idIn(stdout)).toBe(id)
  })

  test('a list of states has only their paths, and at most 100', () => {
    const path = '/var/lib/etcd-deploy/etcd.shared/prod.age'
    const wrong = ['/etc/shadow', '; reboot', '\u001b[2J', '../a', 'a'.repeat(64)].map((name) =>
      path.replace('prod', name),
    )
    expect(sharedStatesIn([...wrong, '/etc/prod.age', path].join('\n'))).toEqual([path])
    expect(sharedStatesIn(`${path}\n`.repeat(1e5))).toHaveLength(100)
  })

  test.for([
    ['more than was asked for', 2 ** 24],
    ['too slowly', 1],
  ] as const)('a download ends if the host sends %s', async ([answered, size]) => {
    const run = (_blocks: unknown, { stdoutTo, signal }: RunOptions): Promise<never> =>
      new Promise((_resolve, reject) => {
        const timer = setInterval(() => stdoutTo?.(Buffer.alloc(size)), 1)
        signal?.addEventListener('abort', () => {
          clearInterval(timer)
          reject(new Error('aborted'))
        })
      })
    const connections = new Map([['node1', { kind: 'connected', host: { run } } as never]])
    const reach = { connections, signal: AbortSignal.timeout(4000), timeoutMs: () => (size === 1 ? 10 : 60_000) }
    await expect(new HostStateFiles(reach, '/state').download('node1')).rejects.toMatchObject({
      answered: expect.stringContaining(answered),
    })
  })

  test('no changed, cut or extended file opens', async () => {
    const changed = property(nat(), nat(40), uint8Array({ maxLength: 40 }), async (place, cut, bytes) => {
      const at = place % good.length
      const file = Buffer.concat([good.subarray(0, at), bytes, good.subarray(at + cut)])
      if (!file.equals(good)) expect(await vault.open(file)).toMatch(/^(locked|damaged)$/)
    })
    await assert(changed, { seed: testSeed(), numRuns: runs(200) })
  })

  test('no answer of a host becomes an ID or a path of another form', async () => {
    const pieces = constantFrom('/var/lib/etcd-deploy/', 'etcd.shared/', 'prod', '.age', '../', '\n', entry.id)
    const texts = array(oneof(pieces, string({ unit: 'binary', maxLength: 3 })), { maxLength: 8 })
    const narrow = property(texts, (parts) => {
      expect(idIn(parts.join('')) ?? '').toMatch(/^([\da-f]{64}|unreadable|)$/)
      for (const path of sharedStatesIn(`/var/lib/etcd-deploy/etcd.shared/${parts.join('')}.age`))
        expect(path).toMatch(/^\/var\/lib\/etcd-deploy(\/\w[\w.-]+){2}$/)
    })
    await assert(narrow, { seed: testSeed(), numRuns: runs(1000) })
  })
})

describe('after the authentication', () => {
  const identity = 'f'.repeat(32)
  const withIndex = (more: object): Content => ({
    files: { 'pki/prod/1/cluster.json': JSON.stringify({ ...index, ...more }) },
  })
  const withInventory = (more: object): Content => ({ keys: { inventory: { ...described, ...more } } })
  const withFile = (name: string): Content => ({ files: { [name]: '' } })

  test('both formats open, and a later one is refused', async () => {
    expect(await vault.open(good)).toMatchObject({ serial: 1 })
    expect(await vault.open(await sealedWith({ keys: { format: 2, identity } }))).toMatchObject({ identity })
    await expect(vault.open(await sealedWith({ keys: { format: 3, serial: {} } }))).rejects.toThrow('newer etcd-deploy')
    await expect(vault.open(await sealedWith(withIndex({ version: 5 })))).rejects.toThrow('newer etcd-deploy')
  })

  test.for<[string, Content]>([
    ['a description that is no JSON', { files: { 'state.json': '{' } }],
    ['a description that is null', { files: { 'state.json': 'null' } }],
    ['the second format without an identity', { keys: { format: 2 } }],
    ['an identity that is a path', { keys: { format: 2, identity: '../a' } }],
    ['a serial that is text', { keys: { serial: '9' } }],
    ['a serial without a successor', { keys: { serial: 2 ** 53 } }],
    ['a long command', { keys: { command: 'a'.repeat(1e6) } }],
    ['a time that is none', { keys: { at: 'zzz' } }],
    ['no history', { keys: { history: null } }],
    ['too long a history', { keys: { history: Array.from({ length: longestHistory + 1 }, () => entry) } }],
    ['an ancestor whose ID is a path', { keys: { history: [{ ...entry, id: '../a' }] } }],
    ['an inventory above the directory', withInventory({ main: '../inventory.ts' })],
    ['an inventory with an absolute path', withInventory({ main: '/tmp/inventory.ts' })],
    ['an inventory that it does not contain', withInventory({ main: 'constructor' })],
    ['the inventory of another cluster', withInventory({ value: { ...value, cluster: 'test' } })],
    ['a file above its directory', withFile('inventory/../../.profile')],
    ['a file with an absolute path', withFile('inventory//etc/passwd')],
    ['a file named as its directory', withFile('inventory/.')],
    ['a file with a long name', withFile(`pki/prod/${'a'.repeat(300)}`)],
    ['a file that is a directory too', withFile('pki/prod/1')],
    ['a link', { link: 'inventory/key.ts' }],
    ['a billion revisions', withFile('pki/prod/1000000000/ca.crt')],
    ['an index that is no JSON', { files: { 'pki/prod/1/cluster.json': '{' } }],
    ['an index of another revision', withIndex({ revision: 2 })],
    [
      'a certificate whose kind is a path',
      withIndex({ leaves: [{ name: 'a', kind: '../..', revision: 1, serial: '1' }] }),
    ],
    ['revocations that are no list', withIndex({ revoked: 1 })],
  ])('a state with %s counts as damaged', async ([, content]) => {
    expect(await vault.open(await sealedWith(content))).toBe('damaged')
  })

  test('an author adds no line to a message', async () => {
    expect(await vault.open(await sealedWith({ keys: { by: 'ana\nreboot' } }))).toMatchObject({ by: 'ana reboot' })
  })

  test('a small file that unpacks to more than 256 MiB counts as damaged', async () => {
    const zeros = gzipSync(Buffer.alloc(2 ** 20))
    const plain = Buffer.concat([await archiveWith({}), ...Array.from({ length: 257 }, () => zeros)])
    expect(await vault.open(await seal(plain, key))).toBe('damaged')
  })

  test('any value in the description, and any path, is rejected or harmless', async () => {
    const paths = array(constantFrom('..', '.', '', 'a', '1', 'pki', '\\'), { maxLength: 3 }).map((parts) =>
      parts.join('/'),
    )
    const keys = constantFrom(...Object.keys(manifest).slice(1), 'identity', 'id', 'files', 'unknown')
    let opened = 0
    const harmless = property(
      keys,
      jsonValue(),
      constantFrom('inventory', 'pki/prod'),
      paths,
      async (name, json, top, path) => {
        for (const content of [{ keys: { [name]: json } }, withFile(`${top}/${path}`)]) {
          const state = await vault.open(await sealedWith(content))
          if (typeof state === 'string') continue
          opened++
          expect(state).toMatchObject({ cluster: 'prod', id: digestOf(state.sealed), history: expect.any(Array) })
          expect(Number.isSafeInteger(state.serial + 1)).toBe(true)
          expect([state.by, state.at, state.command].join('')).not.toMatch(/\p{Cc}/u)
          for (const each of [...state.files.keys(), ...Object.keys(state.inventory.sources)])
            expect(normalize(`/top/${each}`)).toBe(`/top/${each}`)
        }
      },
    )
    await assert(harmless, { seed: testSeed(), numRuns: 150 })
    expect(opened).toBeGreaterThan(10)
  })
})

describe('the state of an earlier cluster with the same name and passphrase', () => {
  /** Its serial is so high that all states of a young cluster are older than its whole history. */
  async function earlier(format: 1 | 2 = 2): Promise<OpenedState> {
    const { identity = '', ...first } = await new Controller(new Map()).create()
    const history = Array.from({ length: longestHistory }, (_entry, at) => ({
      ...entry,
      id: randomBytes(32).toString('hex'),
      serial: 500 + at,
    }))
    const { cluster, parent } = first
    const old = { ...about, at: '2020-01-01T00:00:00.000Z', cluster, parent, inventory, serial: 1500, history }
    const state = await vault.seal({ ...old, identity }, first.files, first.key)
    return format === 1 ? inFirstFormat(state) : state
  }

  test.for([1, 2] as const)('in format %i is ignored on one host, also by a new controller', async (format) => {
    const { ana, disks } = await twoControllers()
    const own = disks.get('node2')
    disks.set('node1', (await earlier(format)).sealed)
    const cem = new Controller(disks)
    expect([await ana.fetch(), (await cem.fetch())?.state.serial]).toEqual([undefined, 1])
    expect(ana.warnings).toEqual([expect.stringMatching(/^node1: .*another cluster/)])
    await ana.connect().spread(hostNames)
    expect(disks.get('node1')).toEqual(own)
  })

  test('is a fork without such a majority, and the kept branch keeps its identity', async () => {
    const { ana, ben, disks } = await twoControllers()
    const { identity } = await ana.change(() => ana.issue('app'))
    const { sealed } = await earlier()
    for (const host of ['node1', 'node2']) disks.set(host, sealed)
    await expect(ana.fetch()).rejects.toMatchObject({ code: 'state-fork' })
    await ana.resolve('local')
    expect((await ben.fetch())?.state).toMatchObject({ identity: expect.stringMatching(`^${identity}$`) })
  })

  test('among off-site copies needs a yes, and then loses against the cluster that was stored last', async () => {
    const own = await new Controller(new Map()).create()
    const copies = [own.sealed, (await earlier()).sealed]
    await expect(newestOf(copies)).rejects.toMatchObject({ code: 'state-foreign' })
    expect((await newestOf(copies, true)).id).toBe(own.id)
  })
})

test('a state without an identity gets one with its next change, even in a fork, and keeps it', async () => {
  const { sealed } = await inFirstFormat(await new Controller(new Map()).create())
  const disks = new Map(hostNames.map((host) => [host, sealed]))
  const [ana, ben] = [new Controller(disks), new Controller(disks)]
  const { identity } = await ana.change(() => ana.issue('one'), { hosts: ['node1'] })
  await ben.change(() => ben.issue('two'), { hosts: ['node2', 'node3'] })
  await expect(ben.fetch()).rejects.toMatchObject({ code: 'state-fork' })
  await ana.resolve('local')
  expect(identity).toMatch(/^[\da-f]{32}$/)
  expect((await ben.change(() => ben.issue('three'))).identity).toBe(identity)
})

describe('off-site copies', () => {
  test('of an old state do not hide the newest, however many have later names', async () => {
    const { ana } = await twoControllers()
    const [old, newest] = [await ana.change(() => ana.issue('one')), await ana.change(() => ana.issue('two'))]
    expect((await newestOf([newest.sealed, ...Array.from({ length: 50 }, () => old.sealed)])).id).toBe(newest.id)
    const junk = Array.from({ length: 50 }, () => randomBytes(9))
    await expect(newestOf([newest.sealed, ...junk, old.sealed])).rejects.toThrow('the newest copies do not open')
  })

  test('of a cluster with another name are not used under the name of this one', async () => {
    const test = { cluster: 'test', inventory: { ...described, value: { ...value, cluster: 'test' } } }
    const other = await sealedWith({ keys: test, files: { 'pki/test/1/cluster.json': JSON.stringify(index) } })
    await expect(newestOf([other], true)).rejects.toMatchObject({ answered: expect.stringContaining('cluster test') })
  })

  test('with an odd name, or that are no files, do not stop a restore', async () => {
    const folder = folderWith([good])
    writeFileSync(join(folder, 'a; reboot-2026-11-20T06-00-00Z-node1.state.age'), '')
    symlinkSync('missing', join(folder, 'prod-2001-01-01T00-00-00Z-node1.state.age'))
    expect((await newestCopy(takeover(false), folder)).serial).toBe(1)
  })
})

describe('state resolve', () => {
  test('with the old passphrase says that it undoes the change', async () => {
    const { ana, ben } = await twoControllers()
    await ben.connect().store(hostNames, inventory, await quickVault('two').newKey())
    await ana.resolve('local')
    expect(ana.questions).toEqual([expect.stringMatching(/revocations are lost.*undoes that change/)])
  })

  test('with a new passphrase stores the local inventory', async () => {
    const { ana, ben } = await twoControllers()
    await ben.connect().store(hostNames, { ...inventory, sources: { ...inventory.sources, 'leaver.ts': '' } })
    await ana.fetch()
    ana.vault = quickVault('two')
    await ana.resolve('local')
    expect(Object.keys(ana.local.position().base?.inventory.sources ?? {})).toEqual(['inventory.json'])
  })
})

/** How a state differs from a valid one. */
interface Content {
  keys?: object
  files?: Record<string, string>
  link?: string
}

async function archiveWith({ keys, files, link }: Content): Promise<Buffer> {
  const archive = pack()
  const all = {
    'state.json': JSON.stringify({ ...manifest, ...keys }),
    'inventory/inventory.json': '{}',
    'pki/prod/1/cluster.json': JSON.stringify(index),
    ...files,
  }
  for (const [name, text] of Object.entries(all)) archive.entry({ name }, text)
  if (link !== undefined) archive.entry({ name: link, type: 'symlink', linkname: '/etc/passwd' }, '')
  archive.finalize()
  return gzipSync(await buffer(archive))
}

async function sealedWith(content: Content): Promise<Buffer> {
  return seal(await archiveWith(content), key)
}

/** The same state as 1.0.0 has stored it, without an identity. */
async function inFirstFormat(state: OpenedState): Promise<OpenedState> {
  const unsealed = await unseal(state.sealed, async () => [state.key.passphrase])
  const entries = new Map(typeof unsealed === 'string' ? expect.fail(unsealed) : await unpackArchive(unsealed.plain))
  const stored = { ...JSON.parse(String(entries.get('state.json'))), format: 1, identity: undefined }
  entries.set('state.json', Buffer.from(JSON.stringify(stored)))
  const opened = await vault.open(await seal(await packArchive(entries), state.key))
  return typeof opened === 'string' ? expect.fail(opened) : opened
}

/** The last copy gets the latest name. */
function folderWith(copies: readonly Buffer[]): string {
  const folder = temporaryFolder()
  writeFileSync(join(folder, 'prod-2026-11-20T06-00-00Z-node1.db'), '')
  for (const [at, sealed] of copies.entries())
    writeFileSync(join(folder, `prod-${3000 + at}-01-01T00-00-00Z-node1.state.age`), sealed)
  return folder
}

function takeover(isConfirmed: boolean): Parameters<typeof newestCopy>[0] {
  return { options: {}, vault, ask: { confirm: async () => isConfirmed } as never, emit: () => {} }
}

function newestOf(copies: readonly Buffer[], isConfirmed = false): Promise<OpenedState> {
  return newestCopy(takeover(isConfirmed), folderWith(copies))
}
