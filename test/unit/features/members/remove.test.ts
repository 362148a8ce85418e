import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, test, vi } from 'vitest'

import { operationText, parseOperation, type OperationRecord } from '#engine/operation.ts'
import { startCluster } from '#features/cluster/start.ts'
import { up } from '#features/cluster/up.ts'
import { memberRemove } from '#features/members/remove-command.ts'
import { status } from '#features/status/command.ts'
import * as connect from '#host/connect.ts'
import { loadInventory } from '#inventory/load.ts'
import type { Move } from '#inventory/move.ts'
import { createPki, openPki } from '#pki/open.ts'
import { beginOperation } from '#session/operation/record.ts'
import { readOperation, writeOperation } from '#state/record-file.ts'
import * as asking from '#ui/ask.ts'
import { usualRelease } from '../../../lab/releases/versions.ts'
import { FakeCluster } from '../../cli/fake-cluster.ts'
import { leafRequest } from '../../pki/samples.ts'

const node = (n: number): string => `    node${n}: { address: '10.0.0.${n}' },\n`
const inventory = (nodes: string): string => `export default {
  cluster: 'prod',
  version: '${usualRelease}',
  tls: { mode: 'off' },
  binaries: { installed: '/usr/bin' },
  nodes: {
${nodes}  },
}
`
const [three, two] = [inventory(node(1) + node(2) + node(3)), inventory(node(1) + node(2))]
let folder: string
let file: string
let fake: FakeCluster
let stdout: string

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'member-remove-'))
  vi.stubEnv('XDG_STATE_HOME', join(folder, 'state'))
  stdout = ''
  vi.spyOn(process.stdout, 'write').mockImplementation((text) => {
    stdout += String(text)
    return true
  })
  await writeInventory(three)
  const cluster = await loadInventory(file, { connects: false })
  fake = new FakeCluster(cluster)
  vi.spyOn(connect, 'connectAll').mockImplementation(async (targets) => fake.connections(targets.keys()))
  const pki = await createPki(
    join(folder, 'pki'),
    'prod',
    { key: 'ecdsa-p256', subject: {}, caYears: 1, leafDays: 9 },
    new Date(),
  )
  await pki.records.rememberFormed({ clusterId: 'cc', token: 't', formedAt: new Date() })
})
afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
})

let files = 0

/** Writes the inventory to a new file, because a process loads each module only once. */
async function writeInventory(text: string): Promise<void> {
  file = join(folder, `inventory${++files}.ts`)
  writeFileSync(file, text)
}

async function remove(name: string, more: object = {}) {
  stdout = ''
  const done = fake.done.length
  const code = await memberRemove([name], { inventory: file, json: true, yes: true, snapshot: false, ...more })
  // The next command loads the edited inventory.
  const left = readFileSync(file, 'utf8')
  await writeInventory(left)
  return { code, done: fake.done.slice(done), told: stdout }
}

const recordFile = (): string => join(folder, '.etcd-deploy', 'prod.operation.json')
const pendingCleanups = async () =>
  (await openPki(join(folder, 'pki'), 'prod'))?.records.left.map((left) => left.node.name)
type Warning = { host: string | null; message: string; code?: string; severity: string }
async function statusWarnings(): Promise<Warning[]> {
  stdout = ''
  vi.spyOn(process.stderr, 'write').mockImplementation(() => true)
  await status({ inventory: file, json: true })
  return (JSON.parse(stdout) as { warnings: Warning[] }).warnings
}

async function uncleanInStatus(): Promise<(string | null)[]> {
  const warnings = await statusWarnings()
  return warnings
    .filter(({ code, severity }) => code === 'host-not-cleaned' && severity === 'attention')
    .map(({ host }) => host)
}

function cleanupOutcome(told: string): string | undefined {
  return /"stage":"the removed member is gone from its host","outcome":"(\w+)"/.exec(told)?.[1]
}

/** Records the members as `up` does, then deletes node3 from the inventory. */
async function deleteNode3(): Promise<void> {
  const { nodes } = await loadInventory(file, { connects: false })
  await (await openPki(join(folder, 'pki'), 'prod'))?.records.recordMembers(nodes)
  await writeInventory(two)
}

const clearing = ['node3: disable', 'node3: set aside', 'node3: remove files']

test('removes the member, cleans up its host, and leaves no records', async () => {
  const { code, done, told } = await remove('node3')
  expect(code, told).toBe(0)
  expect(done.filter((change) => !/write (etcdctl|operation|.*etcd-backup)/.test(change))).toEqual([
    'node1: remove node3',
    ...clearing,
  ])
  expect(done).toContain('node2: write etcdctl')
  expect(done).toContainEqual(expect.stringMatching(/^node2: write job.sh settings/))
  expect(readFileSync(file, 'utf8')).toBe(two)
  expect(existsSync(recordFile())).toBe(false)
  expect(await pendingCleanups()).toEqual([])
  // Nothing was written after the cleanup, not even an empty directory.
  expect([...(fake.hosts.get('node3')?.files.keys() ?? [])]).toEqual(['/var/lib/etcd/member.2026-11-21T120000Z'])
  expect(told).toContain('node3: its data was renamed to /var/lib/etcd/member.2026-11-21T120000Z')
})

test('reads the hosts again before the removal, and refuses if another member has failed meanwhile', async () => {
  const now = Date.now
  fake.before = () => {
    fake.hosts.get('node2')!.runs = false
    vi.spyOn(Date, 'now').mockImplementation(() => now() + 3000)
  }
  const { code, told } = await remove('node3')
  expect(code, told).toBe(3)
  expect(fake.members).toContain('node3')
})

test('a resumed removal checks the quorum before it edits the inventory', async () => {
  const args = { node: 'node3', id: 'a3', host: (await loadInventory(file, { connects: false })).nodes[2] }
  const finish = 'etcd-deploy member remove node3'
  await writeOperation(recordFile(), beginOperation({ name: 'member remove', args, finish }))
  fake.hosts.get('node2')!.runs = false
  const { code, told } = await remove('node3')
  expect(code, told).toBe(3)
  expect(readFileSync(file, 'utf8')).toBe(three)
})

test('succeeds for a removed member, but not for a name that never was a member', async () => {
  fake.members = ['node1', 'node2']
  await writeInventory(two)
  const pki = await openPki(join(folder, 'pki'), 'prod')
  await pki?.issue([{ ...leafRequest({ kind: 'peer' }), name: 'node3' }])
  const gone = await remove('node3')
  expect([gone.code, gone.done]).toEqual([0, []])
  expect(gone.told).toContain('node3 is no longer a member')
  const never = await remove('node22')
  expect(never.code).toBe(2)
  expect(never.told).toContain('did you mean node2?')
})

test('a run that only forgets a dead host ends with "Done"', async () => {
  const [, , last] = (await loadInventory(file, { connects: false })).nodes
  const pki = await openPki(join(folder, 'pki'), 'prod')
  await pki?.records.close(new Date(), [{ ...(last ?? expect.fail()), guessed: true }])
  fake.members = ['node1', 'node2']
  await writeInventory(two)
  let stderr = ''
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    stderr += String(text)
    return true
  })
  const { code, done } = await remove('10.0.0.3', { json: false })
  expect([code, done], stderr).toEqual([0, []])
  expect(stdout + stderr).toMatch(/no longer recorded[^]*Done/)
  expect(stdout + stderr).not.toContain('Nothing to change')
})

test('forgets a dead host by its address, also if all hosts are behind forwarded ports', async () => {
  await writeInventory(three.replaceAll(/(\d)' \}/g, "$1', ssh: { host: '127.0.0.1', port: 220$1 } }"))
  const host = fake.hosts.get('node3') ?? expect.fail()
  host.answers = false
  expect((await remove('node3')).code).toBe(0)
  expect(await pendingCleanups()).toEqual(['node3'])
  const { code, told } = await remove('10.0.0.3')
  expect([code, await pendingCleanups()], told).toEqual([0, []])
})

const interruptedChanges = ['node1: write operation.json', 'node1: remove node3', 'node1: write etcdctl']

test.each(interruptedChanges)('the same command finishes after an interruption before "%s"', async (last) => {
  fake.before = (change) => {
    if (change === last) throw new Error('killed')
  }
  expect((await remove('node3')).code).toBe(1)
  expect(readFileSync(file, 'utf8')).toBe(two)
  expect(existsSync(recordFile())).toBe(true)
  fake.before = () => {}
  const { code, told } = await remove('node3')
  expect(code, told).toBe(0)
  expect(fake.members).toEqual(['node1', 'node2'])
  expect(fake.done.filter((change) => change === 'node1: remove node3')).toHaveLength(1)
  expect(fake.hosts.get('node3')).toMatchObject({ enabled: false, runs: false })
  expect(existsSync(recordFile())).toBe(false)
  expect(await pendingCleanups()).toEqual([])
})

test.each(clearing)('if "%s" fails, the removal ends, and the same command repeats the cleanup', async (failing) => {
  fake.before = (change) => {
    if (change === failing) throw new Error('failed')
  }
  const { code, done, told } = await remove('node3')
  expect([code, cleanupOutcome(told)], told).toEqual([1, 'failed'])
  expect(done).toContain('node2: write etcdctl')
  expect([existsSync(recordFile()), await pendingCleanups()]).toEqual([false, ['node3']])
  expect(await uncleanInStatus()).toEqual(['node3'])
  fake.before = () => {}
  const again = await remove('node3')
  expect([again.code, cleanupOutcome(again.told)], again.told).toEqual([0, 'reached'])
  expect(fake.done.filter((change) => change === 'node1: remove node3')).toHaveLength(1)
  expect(fake.hosts.get('node3')).toMatchObject({ enabled: false, runs: false })
  expect([existsSync(recordFile()), await pendingCleanups()]).toEqual([false, []])
})

test('--abort before the member has left restores the inventory, the hosts and pki/', async () => {
  fake.before = (change) => {
    if (change === 'node1: remove node3') throw new Error('killed')
  }
  await remove('node3')
  expect([readFileSync(file, 'utf8'), await pendingCleanups()]).toEqual([two, ['node3']])
  fake.before = () => {}
  const { code, done, told } = await remove('node3', { abort: true })
  expect(code, told).toBe(0)
  expect(done).toEqual([])
  expect(readFileSync(file, 'utf8')).toBe(three)
  expect([existsSync(recordFile()), await pendingCleanups()]).toEqual([false, []])
  expect([...fake.hosts.values()].filter(({ files: all }) => all.has(recordOnHost))).toEqual([])
  expect((await remove('node3', { abort: true })).told).toContain('nothing to cancel')
})

test('--abort also deletes a record that remained on one host', async () => {
  const args = { node: 'node3', id: 'a3' }
  const operation = beginOperation({ name: 'member remove', args, finish: 'etcd-deploy member remove node3' })
  const record = { type: 'regular file', text: operationText(operation), mode: 0o600, owner: 'root|root' } as const
  fake.hosts.get('node2')?.files.set(recordOnHost, record)
  const { code, told } = await remove('node3', { abort: true })
  expect(code, told).toBe(0)
  expect(fake.hosts.get('node2')?.files.has(recordOnHost)).toBe(false)
  expect(readFileSync(file, 'utf8')).toBe(three)
})

test('once the member has left, --abort is refused and prints the command that finishes the removal', async () => {
  fake.before = (change) => {
    if (change === 'node1: write etcdctl') throw new Error('killed')
  }
  await remove('node3')
  fake.before = () => {}
  const { code, done, told } = await remove('node3', { abort: true })
  expect([code, done]).toEqual([3, []])
  expect(told).toContain('node3 has left the cluster')
  expect(told).toContain('finish it: etcd-deploy member remove node3')
  expect((await remove('node3')).code).toBe(0)
})

test('a removal that was recorded for another member does not edit the corrected inventory', async () => {
  const mistaken = three.replace(node(3), '').replace('10.0.0.1', '10.0.0.3')
  await writeInventory(mistaken)
  // The host at node1's wrong address answers as node3.
  const args = { node: 'node1', id: 'a3', host: (await loadInventory(file, { connects: false })).nodes[0] }
  await writeOperation(
    recordFile(),
    beginOperation({ name: 'member remove', args, finish: 'etcd-deploy member remove node1' }),
  )
  await writeInventory(three)
  const { code, done, told } = await remove('node1')
  expect([code, done]).toEqual([3, []])
  expect(told).toContain('but the inventory has it as node3')
  expect(readFileSync(file, 'utf8')).toBe(three)
  expect((await remove('node1', { abort: true })).code).toBe(0)
  expect([readFileSync(file, 'utf8'), existsSync(recordFile()), fake.members.length]).toEqual([three, false, 3])
})

test('while a removal is unfinished, no other member can be removed', async () => {
  fake.before = (change) => {
    if (change === 'node1: remove node3') throw new Error('killed')
  }
  await remove('node3')
  fake.before = () => {}
  const { code, done } = await remove('node2')
  expect([code, done]).toEqual([3, []])
  // The removal may need a stopped member.
  expect(await startCluster({ inventory: file, json: true }), stdout).toBe(0)
})

/** A move to the address that the inventory already has, such as 10.0.0.3. */
function moveOf(n: number): Move {
  const at = (address: string) => ({
    peer: { address, port: 2380, listen: address },
    client: { address, port: 2379, listen: address, advertise: [address] },
  })
  return { node: `node${n}`, from: at(`10.0.1.${n}`), to: at(`10.0.0.${n}`) }
}

/** Writes the record of a paused operation to the controller and two hosts. The third host is dead. */
async function pauseOperation(name: string, args: OperationRecord['args']): Promise<OperationRecord> {
  const begun = beginOperation({ name, args, finish: `etcd-deploy ${name} --continue` })
  const operation = { ...begun, told: ['members trust the old and the new CA'] }
  await writeOperation(recordFile(), operation)
  const record = { type: 'regular file', text: operationText(operation), mode: 0o600, owner: 'root|root' } as const
  for (const host of ['node1', 'node2']) fake.hosts.get(host)?.files.set(recordOnHost, record)
  Object.assign(fake.hosts.get('node3') ?? {}, { answers: false })
  return operation
}

test('takes the locks once, but holds none while a question is open', async () => {
  const lockEvents = (): string[] => stdout.match(/lock-(taken|released)/g) ?? []
  const { createAsk } = asking
  let atQuestion: string[] = []
  vi.spyOn(asking, 'createAsk').mockImplementationOnce((given) => {
    const answer = (): Promise<boolean> =>
      given.aside(async () => {
        atQuestion = lockEvents()
        return true
      })
    return { ...createAsk(given), confirm: answer, typed: answer }
  })
  expect((await remove('node3', { yes: false })).code).toBe(0)
  expect(atQuestion).toEqual(['lock-taken', 'lock-released'])
  expect((await remove('node2', { allowDowntime: true })).code).toBe(0)
  expect(lockEvents()).toEqual(['lock-taken', 'lock-released'])
})

const recordOnHost = '/var/lib/etcd-deploy/etcd/operation.json'

async function expectRecorded(operation: OperationRecord): Promise<void> {
  expect(await readOperation(recordFile())).toEqual({ ...operation, onHosts: true })
  for (const host of ['node1', 'node2'])
    expect(parseOperation(fake.hosts.get(host)?.files.get(recordOnHost)?.text ?? '')).toEqual(operation)
}

test.each([
  undefined,
  'node1: write operation.json',
  'node1: remove node3',
  'node1: write etcdctl',
  'node2: write operation.json',
])('a removal that was interrupted before %s keeps the paused CA rotation', async (last) => {
  const rotation = await pauseOperation('rotate-certs --ca', { from: 1, direction: 'forward' })
  // Each host gets two records: that of the removal, and at the end that of the rotation again.
  for (const nth of last?.includes('operation') === true ? [1, 2] : [1]) {
    let seen = 0
    fake.before = (change) => {
      if (change === last && ++seen === nth) throw new Error('killed')
    }
    if (last !== undefined) expect((await remove('node3')).code).toBe(1)
  }
  fake.before = () => {}
  const { code, told } = await remove('node3')
  expect(code, told).toBe(0)
  expect(told).toContain('rotate-certs --ca is still unfinished')
  expect(fake.members).toEqual(['node1', 'node2'])
  await expectRecorded(rotation)
})

test('removes one of several moving members, and leaves the files of the others to change-ip', async () => {
  const change = await pauseOperation('change-ip', { moves: [moveOf(2), moveOf(3)] })
  const { code, done, told } = await remove('node3')
  expect(code, told).toBe(0)
  expect(done.filter((each) => !each.includes('operation'))).toEqual(['node1: remove node3'])
  await expectRecorded({ ...change, args: { moves: [moveOf(2)] } })
})

test.each([
  ['member add', { node: 'node3' }],
  ['member replace', { node: 'node3', id: 'a3', moves: [] }],
  ['change-ip', { moves: [moveOf(3)] }],
])('cancels an unfinished %s of a member whose host is dead', async (name, args) => {
  const operation = beginOperation({ name, args, finish: `etcd-deploy ${name}` })
  await writeOperation(recordFile(), operation)
  const record = { type: 'regular file', text: operationText(operation), mode: 0o600, owner: 'root|root' } as const
  fake.hosts.get('node1')?.files.set('/var/lib/etcd-deploy/etcd/operation.json', record)
  Object.assign(fake.hosts.get('node3') ?? {}, { answers: false })
  const other = await remove('node2')
  expect([other.code, other.done], other.told).toEqual([3, []])
  const { code, told } = await remove('node3')
  expect(code, told).toBe(0)
  expect(fake.members).toEqual(['node1', 'node2'])
  expect(existsSync(recordFile())).toBe(false)
  expect([...(fake.hosts.get('node1')?.files.keys() ?? [])].join()).not.toContain('operation.json')
})

test('removes a member whose host is unreachable, and cleans up the host later', async () => {
  const host = fake.hosts.get('node3') ?? expect.fail()
  host.answers = false
  const first = await remove('node3')
  expect(first.code, first.told).toBe(0)
  expect(first.told).toContain('systemctl disable --now etcd')
  expect(first.told).not.toContain('gone from its host')
  expect(await uncleanInStatus()).toEqual(['node3'])
  expect(fake.members).toEqual(['node1', 'node2'])
  expect(existsSync(recordFile())).toBe(false)
  expect(await pendingCleanups()).toEqual(['node3'])
  expect(await statusWarnings()).toContainEqual(expect.objectContaining({ host: 'node3', code: 'host-not-cleaned' }))
  const still = await remove('node3')
  expect([still.code, still.done], still.told).toEqual([1, []])
  expect(existsSync(recordFile())).toBe(false)
  host.answers = true
  const again = await remove('node3', { yes: undefined })
  expect(again.code, again.told).toBe(0)
  expect(again.done.filter((change) => change.startsWith('node3'))).toEqual(clearing)
  expect(await pendingCleanups()).toEqual([])
  expect((await statusWarnings()).filter(({ host: of }) => of === 'node3')).toEqual([])
})

test.each(['node3', '10.0.0.3', 'a3'])(
  '%s cleans up a node that was deleted from the inventory first',
  async (word) => {
    await deleteNode3()
    expect(await uncleanInStatus()).toEqual([])
    expect((await remove(word, { yes: undefined })).code).toBe(3)
    const { code, done, told } = await remove(word)
    expect([code, cleanupOutcome(told)], told).toEqual([0, 'reached'])
    expect(done.filter((change) => change.startsWith('node3'))).toEqual(clearing)
    expect([fake.members, await pendingCleanups(), await uncleanInStatus()]).toEqual([['node1', 'node2'], [], []])
  },
)

test.each([
  ['node3', ['node3']],
  ['10.0.0.3', []],
])('%s removes a deleted node whose host is dead, and leaves the records %j', async (word, recorded) => {
  await deleteNode3()
  Object.assign(fake.hosts.get('node3') ?? {}, { answers: false })
  expect((await remove(word)).code).toBe(0)
  expect([fake.members, await uncleanInStatus()]).toEqual([['node1', 'node2'], recorded])
})

test.each([
  ['cleans it up', 'node3', true],
  ['forgets it if it is dead', '10.0.0.3', false],
])('after etcdctl member remove, status names the host, and member remove %s', async (_, word, answers) => {
  await deleteNode3()
  fake.members = ['node1', 'node2']
  Object.assign(fake.hosts.get('node3') ?? {}, { answers, runs: false })
  expect(await uncleanInStatus()).toEqual(['node3'])
  const { code, done, told } = await remove(word)
  expect(code, told).toBe(0)
  expect(done.filter((change) => change.startsWith('node3'))).toEqual(answers ? clearing : [])
  expect(await uncleanInStatus()).toEqual([])
})

test('another command keeps the record of a host that etcd no longer lists', async () => {
  await deleteNode3()
  fake.members = ['node1', 'node2']
  expect((await remove('node2', { allowDowntime: true })).code).toBe(0)
  expect(await pendingCleanups()).toEqual(['node3'])
})

test('a host whose name a new node has got goes by its address', async () => {
  Object.assign(fake.hosts.get('node3') ?? {}, { answers: false })
  await remove('node3')
  await writeInventory(three.replace('10.0.0.3', '10.0.0.9'))
  expect(await uncleanInStatus()).toEqual(['10.0.0.3'])
})

test('a member that pki/ does not know is removed, and its host is named until the user forgets it', async () => {
  await writeInventory(two)
  expect((await remove('node3', { yes: undefined })).code).toBe(3)
  expect(fake.members).toContain('node3')
  expect(existsSync(recordFile())).toBe(false)
  const { code, done, told } = await remove('node3')
  expect(code, told).toBe(0)
  expect(fake.members).toEqual(['node1', 'node2'])
  expect(done.filter((change) => change.startsWith('node3'))).toEqual([])
  expect(told).toContain('no login for its host is recorded')
  expect(told).not.toContain('gone from its host')
  expect(await uncleanInStatus()).toEqual(['node3'])
  expect((await remove('node3')).code).toBe(1)
  expect((await remove('10.0.0.3')).code).toBe(0)
  expect(await pendingCleanups()).toEqual([])
  expect(vi.mocked(connect.connectAll).mock.calls.flatMap(([targets]) => [...targets.keys()])).not.toContain('node3')
})

test('if code creates the nodes, the operation stays open until the user has edited the inventory', async () => {
  const nodes = `const nodes = Object.fromEntries([1, 2, 3].map((n) => ['node' + n, { address: '10.0.0.' + n }]))\n`
  await writeInventory(nodes + three.replace(/nodes: \{[^]*?\n {2}\},/, 'nodes,'))
  const { code, told } = await remove('node3')
  expect(code, told).toBe(0)
  expect(told).toContain('delete nodes.node3 from it')
  expect(fake.members).toEqual(['node1', 'node2'])
  expect(existsSync(recordFile())).toBe(true)
  await writeInventory(two)
  const again = await remove('node3')
  expect(again.code, again.told).toBe(0)
  expect(existsSync(recordFile())).toBe(false)
})

test('refuses to remove the last member, or one that the quorum needs, before it writes anything', async () => {
  Object.assign(fake.hosts.get('node2') ?? {}, { runs: false })
  const few = await remove('node1')
  expect([few.code, few.done]).toEqual([3, []])
  expect(few.told).toContain('the others must have 2 healthy, 1 are (not healthy: node2)')
  expect(readFileSync(file, 'utf8')).toBe(three)
  expect(await pendingCleanups()).toEqual([])
  fake.members = ['node1']
  await writeInventory(inventory(node(1)))
  const last = await remove('node1')
  expect([last.code, last.done]).toEqual([3, []])
  expect(last.told).toContain('etcd-deploy down')
})

test('refuses while another controller holds the lock, before it writes anything', async () => {
  fake.heldBy = 'ana@laptop, etcd-deploy up, since 12:04'
  const { code, done, told } = await remove('node3')
  expect([code, done]).toEqual([3, []])
  expect(told).toContain('held by ana@laptop')
  expect(readFileSync(file, 'utf8')).toBe(three)
  expect(existsSync(recordFile())).toBe(false)
})

test('up prints the order of removals and additions; a member without a node counts as unhealthy', async () => {
  await writeInventory(inventory(node(1) + node(4)))
  fake.hosts.set('node4', { files: new Map(), runs: false, enabled: false, answers: true })
  expect(await up({ inventory: file, json: true })).toBe(3)
  expect(stdout).toMatch(/member remove node2[^]*member remove node3[^]*member add node4/)
  const blind = await remove('node2')
  expect([blind.code, blind.done]).toEqual([3, []])
  expect(blind.told).toContain('the health of node3 is unknown: add it to the inventory until it is removed')
  await writeInventory(inventory(node(1) + node(3) + node(4)))
  for (const name of ['node2', 'node3']) {
    const { code, told } = await remove(name)
    expect(code, told).toBe(0)
  }
  expect(fake.members).toEqual(['node1'])
  expect(readFileSync(file, 'utf8')).toBe(inventory(node(1) + node(4)))
})
