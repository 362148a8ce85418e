import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { RunEvent } from '../../../src/engine/events.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { countEvents } from '../../instruments/kill-events.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import type { Run } from '../../instruments/run-cli.ts'
import {
  hostOutput,
  killHost,
  labHost,
  labReset,
  onHost,
  spareAddress,
  startHost,
  type NodeName,
} from '../../lab/lab.ts'
import { expectCleanedUp } from '../support/expect-cleaned-up.ts'
import { clientsAt, expectHealthy, leadership } from '../support/cluster.ts'
import { newCluster } from '../support/new-cluster.ts'
import type { Site } from '../support/site.ts'
import { eventsOf, notesOf, summaryOf, eventText, problemText } from '../support/run-events.ts'
import { untilHealthy } from '../support/until-healthy.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

beforeAll(async () => {
  site = await newCluster(hosts)
  await hostOutput('node1', 'for i in $(seq 200); do etcdctl put kept/$i $i >/dev/null; done')
})

afterAll(async () => {
  site.remove()
  await labReset(hosts)
})

test(
  'the leader of three members is removed under load without data loss, its host stays clean after a boot, and it can join again',
  { timeout: 300_000 },
  async () => {
    const { leader } = await leadership('node1')
    const name = leader as NodeName
    const rest = hosts.filter((host) => host !== name)
    const asked = await site.run(['member remove', name])
    expect(asked.code, asked.stdout).toBe(3)
    expect(problemText(asked)).toMatch(/--yes answers it/)
    expect(existsSync(recordOf(site))).toBe(false)
    const recorder = await startRecorder(await clientsAt(site, { [name]: undefined }))
    const run = await site.run(['member remove', name, '--yes'])
    const report = await recorder.stop()
    expect(run.code, eventText(run)).toBe(0)
    expectUnharmed(report, { longestGapMs: 2000 })
    expect(summaryOf(run).restarted).toEqual([])
    expect(notesOf(run)).toMatch(new RegExp(`${name}: its data was renamed to /var/lib/etcd/member\\.\\d{4}-`))
    // Only the lines of the node are gone from the file.
    const written = readFileSync(site.file, 'utf8')
    takeOut(name)
    expect(written).toBe(readFileSync(site.file, 'utf8'))
    expect(readdirSync(join(site.folder, '.etcd-deploy', 'snapshots'))).toContainEqual(expect.stringMatching(/\.db$/))
    await expectIntact(rest)
    await expectCleanedUp(name)
    await killHost(name)
    await startHost(name)
    await untilBooted(name)
    await expectCleanedUp(name)
    const again = await site.run(['member remove', name])
    expect(again.code, eventText(again)).toBe(0)
    await bringBack(name)
    await expectIntact(hosts)
  },
)

test(
  'a member with a dead host is removed, and its cleanup is reported until it is done once the host is back',
  { timeout: 300_000 },
  async () => {
    await killHost('node3')
    const run = await site.run(['member remove', 'node3', '--yes'])
    expect(run.code, eventText(run)).toBe(0)
    takeOut('node3')
    const [warning] = eventsOf(run, 'warning').filter(({ message }) => message.includes('it has left the cluster'))
    expect(warning?.next?.join('\n')).toMatch(/systemctl disable --now etcd [^]*certs revoke node3/)
    const up = await site.run('up')
    expect(up.code, eventText(up)).toBe(0)
    expect(summaryOf(up)).toMatchObject({ changed: [], restarted: [] })
    expect(eventsOf(up, 'warning').map(({ host }) => host)).toContain('node3')
    expect(await leftInStatus()).toEqual(['node3'])
    const still = await site.run(['member remove', 'node3'])
    expect(still.code, eventText(still)).toBe(1)
    expect(existsSync(recordOf(site))).toBe(false)
    await startHost('node3')
    await untilBooted('node3')
    expect(await onHost('node3', 'systemctl is-enabled etcd')).toMatchObject({ code: 0 })
    const again = await site.run(['member remove', 'node3'])
    expect(again.code, eventText(again)).toBe(0)
    expect(summaryOf(again).changed).toEqual(['node3'])
    expect(await leftInStatus()).toEqual([])
    await expectCleanedUp('node3')
    await expectIntact(['node1', 'node2'])
    await bringBack('node3')
    await expectIntact(hosts)
  },
)

test(
  'members that are missing in the inventory are removed by name, or by ID if they never started',
  { timeout: 300_000 },
  async () => {
    await addByHand(`ghost --peer-urls=https://${spareAddress(99)}:2380`)
    const ghost = (await members()).find(({ name }) => name === '')?.id ?? ''
    expect(ghost).toMatch(/^[0-9a-f]+$/)
    const up = await site.run('up')
    expect(up.code, eventText(up)).toBe(3)
    expect(problemText(up)).toContain(`etcd-deploy member remove ${ghost}`)
    const learner = await site.run(['member remove', ghost, '--yes'])
    expect(learner.code, eventText(learner)).toBe(0)
    await expectIntact(hosts)
    takeOut('node3')
    const edited = await site.run('up')
    expect(edited.code, eventText(edited)).toBe(3)
    expect(problemText(edited)).toContain('etcd-deploy member remove node3')
    const run = await site.run(['member remove', 'node3', '--yes'])
    expect(run.code, eventText(run)).toBe(0)
    expect(eventsOf(run, 'warning').map(({ message }) => message)).toContainEqual(
      expect.stringContaining('the inventory does not have its host'),
    )
    await expectIntact(['node1', 'node2'])
    await bringBack('node3')
    await expectIntact(hosts)
  },
)

test(
  'if the record of an unfinished add is lost, up names the command that resumes it, before and after the first start',
  { timeout: 300_000 },
  async () => {
    const gone = await site.run(['member remove', 'node3', '--yes'])
    expect(gone.code, eventText(gone)).toBe(0)
    await addByHand(`node3 --peer-urls=https://${labHost('node3').address}:2380`)
    putBack('node3')
    await expectUpNames('etcd-deploy member add node3')
    const events = await bringBack('node3')
    await expectIntact(hosts)
    const again = await site.run(['member remove', 'node3', '--yes'])
    expect(again.code, eventText(again)).toBe(0)
    putBack('node3')
    const promotion = events.findIndex((event) => event.type === 'stage-begin' && event.stage.includes('votes'))
    expect(promotion).toBeGreaterThan(0)
    const killed = await site.run(['member add', 'node3'], { killAt: countEvents(events.slice(0, promotion + 1)) })
    expect(killed.signal, eventText(killed)).toBe('SIGKILL')
    rmSync(recordOf(site))
    for (const host of hosts) await hostOutput(host, 'rm -f /var/lib/etcd-deploy/etcd/operation.json')
    expect((await members()).find(({ name }) => name === 'node3')?.role).toBe('learner')
    await expectUpNames('etcd-deploy member add node3')
    await bringBack('node3')
    await expectIntact(hosts)
  },
)

test('a removal that would lose the quorum is refused with the arithmetic, and nothing is changed', async () => {
  await hostOutput('node2', 'systemctl stop etcd')
  const before = readFileSync(site.file, 'utf8')
  const run = await site.run(['member remove', 'node1', '--yes'])
  expect(run.code, eventText(run)).toBe(3)
  expect(problemText(run)).toMatch(/the others must have 2 healthy, 1 are \(not healthy: node2\)/)
  expect(problemText(run)).toMatch(/etcd-deploy member remove node2/)
  expect(eventsOf(run, 'change-begin')).toEqual([])
  expect(readFileSync(site.file, 'utf8')).toBe(before)
  expect(existsSync(recordOf(site))).toBe(false)
  await hostOutput('node2', 'systemctl start etcd')
  await untilHealthy(() => expectHealthy('node1').then(() => true))
})

test(
  'a member whose host dies during a paused CA rotation is removed, another one joins, and the rotation completes',
  { timeout: 600_000 },
  async () => {
    const rotate = ['rotate-certs', '--ca', '--no-snapshot']
    const clients = () => clientsAt(site, { node3: undefined })
    const recorder = await startRecorder(await clients())
    const begun = await site.run(rotate)
    expect(begun.code, eventText(begun)).toBe(0)
    recorder.use(await clients())
    await killHost('node3')
    const stuck = await site.run([...rotate, '--continue'])
    expect(stuck.code, eventText(stuck)).toBe(1)
    expect(problemText(stuck)).toContain('etcd-deploy member remove node3')
    const record = readFileSync(recordOf(site), 'utf8')
    const removed = await site.run(['member remove', 'node3', '--yes'])
    expect(removed.code, eventText(removed)).toBe(0)
    takeOut('node3')
    expect(readFileSync(recordOf(site), 'utf8')).toBe(record)
    const second = await site.run([...rotate, '--continue'])
    expect(second.code, eventText(second)).toBe(0)
    expect(eventsOf(second, 'pause')).toHaveLength(1)
    recorder.use(await clients())
    // With two members each one is needed for quorum, but the last stage restarts both.
    await startHost('node3')
    await untilBooted('node3')
    const cleared = await site.run(['member remove', 'node3'])
    expect(cleared.code, eventText(cleared)).toBe(0)
    await bringBack('node3')
    const third = await site.run([...rotate, '--continue'])
    expect(third.code, eventText(third)).toBe(0)
    expect(eventsOf(third, 'pause')).toEqual([])
    expectUnharmed(await recorder.stop())
    expect(existsSync(recordOf(site))).toBe(false)
    await expectIntact(hosts)
  },
)

test('the last member cannot be removed, and the refusal names down', { timeout: 300_000 }, async () => {
  for (const name of ['node3', 'node2']) {
    const run = await site.run(['member remove', name, '--yes', '--no-snapshot'])
    expect(run.code, eventText(run)).toBe(0)
    takeOut(name)
  }
  await expectIntact(['node1'])
  const run = await site.run(['member remove', 'node1', '--yes'])
  expect(run.code, eventText(run)).toBe(3)
  expect(problemText(run)).toMatch(/it is the only voter[^]*etcd-deploy down/)
  await expectIntact(['node1'])
})

function recordOf({ folder }: Site): string {
  return join(folder, '.etcd-deploy', 'test.operation.json')
}

/** Edits the inventory as `member remove` or a user would. */
function takeOut(name: string): void {
  const { [name]: _, ...nodes } = site.inventory.nodes
  site.edit({ nodes })
}

async function bringBack(name: NodeName): Promise<RunEvent[]> {
  putBack(name)
  const run = await site.run(['member add', name])
  expect(run.code, eventText(run)).toBe(0)
  return run.events
}

function putBack(name: NodeName): void {
  const nodes = { ...site.inventory.nodes, [name]: { address: labHost(name).address } }
  site.edit({ nodes: Object.fromEntries(Object.entries(nodes).toSorted(([a], [b]) => a.localeCompare(b))) })
}

/** etcd rejects an add until it has been connected to all members for 5 s. */
async function addByHand(member: string): Promise<void> {
  await untilHealthy(async () => (await onHost('node1', `etcdctl member add ${member} --learner`)).code === 0)
}

async function expectUpNames(line: string): Promise<void> {
  const up = await site.run('up')
  expect(up.code, eventText(up)).toBe(3)
  expect(problemText(up)).toContain(line)
  expect(eventsOf(up, 'change-begin')).toEqual([])
}

async function members(): Promise<{ name: string; id: string; role: string }[]> {
  const list: Run = await site.run('member list')
  return (JSON.parse(list.stdout) as { members: { name: string; id: string; role: string }[] }).members
}

async function leftInStatus(): Promise<(string | null)[]> {
  const status = await site.run('status')
  const { warnings } = JSON.parse(status.stdout) as { warnings: { host: string | null; message: string }[] }
  return warnings.filter(({ message }) => message.includes('still needs a cleanup')).map(({ host }) => host)
}

/** Expects these members with equal data, and `up` without changes. */
async function expectIntact(names: NodeName[]): Promise<void> {
  const [first = 'node1'] = names
  await expectHealthy(first)
  expect((await members()).map(({ name, role }) => `${name} ${role}`).toSorted()).toEqual(
    names.map((name) => `${name} voter`),
  )
  const hashes = JSON.parse(await hostOutput(first, 'etcdctl endpoint hashkv --cluster -w json')) as {
    HashKV: { hash: number }
  }[]
  expect(hashes).toHaveLength(names.length)
  expect(new Set(hashes.map(({ HashKV }) => HashKV.hash)).size).toBe(1)
  for (const host of names) {
    const settings = await hostOutput(host, 'cat /usr/local/bin/etcdctl /etc/etcd/etcd.env')
    for (const other of hosts)
      expect(settings.includes(labHost(other).address), `${host}: ${other}`).toBe(names.includes(other))
  }
  const up = await site.run('up')
  expect(up.code, eventText(up)).toBe(0)
  expect(summaryOf(up)).toMatchObject({ changed: [], restarted: [] })
}

async function untilBooted(host: NodeName): Promise<void> {
  await untilHealthy(async () => /running|degraded/.test((await onHost(host, 'systemctl is-system-running')).stdout))
  await untilHealthy(async () => (await onHost(host, 'systemctl is-active ssh || systemctl is-active sshd')).code === 0)
}
