import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import type { RunEvent } from '#engine/events.ts'
import { naming } from '../../facts.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { countEvents } from '../../instruments/kill-events.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { hostOutput, killHost, labHost, onHost, spareAddress, startHost, type NodeName } from '../../lab/lab.ts'
import { loadClientsAt, leadership } from '../support/cluster.ts'
import { expectCleanedUp } from '../support/expect-cleaned-up.ts'
import { loseHost } from '../support/lose-host.ts'
import { newCluster } from '../support/new-cluster.ts'
import {
  eventText,
  eventsOf,
  expectDone,
  expectProblem,
  notesOf,
  problemText,
  summaryOf,
} from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { untilAllHealthy, untilHealthy } from '../support/until-healthy.ts'
import { expectIntact, listedMembers, untilBooted } from './members.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site
let removedLeader: NodeName

beforeAll(async () => {
  site = await newCluster(hosts)
  await hostOutput('node1', 'for i in $(seq 20); do etcdctl put kept/$i $i >/dev/null; done')
})

afterAll(() => site.remove())

/** The events of a `member add`, which show where the next one can be killed. */
let added: RunEvent[]

test(
  'the leader of three members is removed under load without data loss, and its host stays clean after a boot',
  { timeout: 300_000 },
  async () => {
    const { leader } = await leadership('node1')
    const name = leader as NodeName
    removedLeader = name
    const rest = hosts.filter((host) => host !== name)
    const asked = await site.run(['member remove', name])
    expect(asked.code, asked.stdout).toBe(3)
    expectProblem(asked, { code: 'input-needed', next: expect.arrayContaining([naming('--yes')]) })
    expect(existsSync(recordOf(site))).toBe(false)
    const recorder = await startRecorder(await loadClientsAt(site, { [name]: undefined }))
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
    await expectMembers(rest)
    await expectCleanedUp(name)
    await killHost(name)
    await startHost(name)
    await untilBooted(name)
    await expectCleanedUp(name)
    const again = await site.run(['member remove', name])
    expect(again.code, eventText(again)).toBe(0)
  },
)

test('if the record of an add is lost before the first start, up names the command that resumes it', async () => {
  const name = removedLeader
  await addByHand(`${name} --peer-urls=https://${labHost(name).address}:2380`, name === 'node1' ? 'node2' : 'node1')
  putBack(name)
  await expectUpNames(`etcd-deploy member add ${name}`)
  added = await bringBack(name)
  await expectMembers(hosts)
})

test(
  'a member with a dead host is removed, and its cleanup is reported until it is done once the host is back',
  { timeout: 300_000 },
  async () => {
    const revive = await loseHost('node3')
    const run = await site.run(['member remove', 'node3', '--yes'])
    expect(run.code, eventText(run)).toBe(0)
    takeOut('node3')
    const [warning] = eventsOf(run, 'warning').filter(({ message }) => message.includes('it has left the cluster'))
    expect(warning?.next?.join('\n')).toMatch(/systemctl disable --now etcd [^]*etcd-backup\.timer/)
    expect(notesOf(run)).toContain('the keys of node3 are revoked')
    const up = await site.run('up')
    expect(up.code, eventText(up)).toBe(0)
    expect(summaryOf(up)).toMatchObject({ changed: [], restarted: [] })
    expect(eventsOf(up, 'warning').map(({ host }) => host)).toContain('node3')
    expect(await leftInStatus()).toEqual(['node3'])
    const still = await site.run(['member remove', 'node3'])
    expect(still.code, eventText(still)).toBe(1)
    expect(existsSync(recordOf(site))).toBe(false)
    await revive()
    expect(await onHost('node3', 'systemctl is-enabled etcd')).toMatchObject({ code: 0 })
    const again = await site.run(['member remove', 'node3'])
    expect(again.code, eventText(again)).toBe(0)
    expect(summaryOf(again).changed).toEqual(['node3'])
    expect(await leftInStatus()).toEqual([])
    await expectCleanedUp('node3')
    await expectMembers(['node1', 'node2'])
  },
)

test('if the record of an add is lost after the first start, up names the command that resumes it', async () => {
  putBack('node3')
  const promotion = added.findIndex((event) => event.type === 'stage-begin' && event.stage.includes('votes'))
  expect(promotion).toBeGreaterThan(0)
  const killed = await site.run(['member add', 'node3'], { killAt: countEvents(added.slice(0, promotion + 1)) })
  expect(killed.signal, eventText(killed)).toBe('SIGKILL')
  rmSync(recordOf(site))
  for (const host of hosts) await hostOutput(host, 'rm -f /var/lib/etcd-deploy/etcd/operation.json')
  expect(await listedMembers('node1')).toContainEqual(expect.objectContaining({ name: 'node3', isLearner: true }))
  await expectUpNames('etcd-deploy member add node3')
  await bringBack('node3')
  await expectMembers(hosts)
})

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
  await untilAllHealthy('node1')
})

test(
  'members that are missing in the inventory are removed by name, or by ID if they never started',
  { timeout: 300_000 },
  async () => {
    await addByHand(`ghost --peer-urls=https://${spareAddress(99)}:2380`)
    const ghost = (await listedMembers('node1')).find(({ name }) => name === '')?.id ?? ''
    expect(ghost).toMatch(/^[0-9a-f]+$/)
    const up = await site.run('up')
    expect(up.code, eventText(up)).toBe(3)
    expect(problemText(up)).toContain(`etcd-deploy member remove ${ghost}`)
    const learner = await site.run(['member remove', ghost, '--yes'])
    expect(learner.code, eventText(learner)).toBe(0)
    expect(await listedMembers('node1')).toHaveLength(3)
    takeOut('node3')
    const edited = await site.run('up')
    expect(edited.code, eventText(edited)).toBe(3)
    expect(problemText(edited)).toContain('etcd-deploy member remove node3')
    const run = await site.run(['member remove', 'node3', '--yes'])
    expect(run.code, eventText(run)).toBe(0)
    await expectCleanedUp('node3')
    await expectMembers(['node1', 'node2'])
  },
)

test('a removed member whose host was not cleaned up can join again', async () => {
  await bringBack('node3')
  const revive = await loseHost('node3')
  await expectDone(site.run(['member remove', 'node3', '--yes', '--no-snapshot']))
  await revive()
  await bringBack('node3')
  expect(await leftInStatus()).toEqual([])
  await expectMembers(hosts)
})

test('the last member cannot be removed, and the refusal names down', async () => {
  for (const name of ['node3', 'node2']) {
    await expectDone(site.run(['member remove', name, '--yes', '--no-snapshot']))
    takeOut(name)
  }
  const run = await site.run(['member remove', 'node1', '--yes'])
  expect(run.code, eventText(run)).toBe(3)
  expect(problemText(run)).toMatch(/it is the only voter[^]*etcd-deploy down/)
  await expectMembers(['node1'])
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
async function addByHand(member: string, on: NodeName = 'node1'): Promise<void> {
  await untilHealthy(async () => (await onHost(on, `etcdctl member add ${member} --learner`)).code === 0)
}

async function expectUpNames(line: string): Promise<void> {
  const up = await site.run('up')
  expect(up.code, eventText(up)).toBe(3)
  expect(problemText(up)).toContain(line)
  expect(eventsOf(up, 'change-begin')).toEqual([])
}

async function leftInStatus(): Promise<(string | null)[]> {
  const status = await site.run('status')
  const { warnings } = JSON.parse(status.stdout) as { warnings: { host: string | null; code?: string }[] }
  return warnings.filter(({ code }) => code === 'host-not-cleaned').map(({ host }) => host)
}

/** Also expects that the files on each host name no other member. */
async function expectMembers(names: NodeName[]): Promise<void> {
  await expectIntact(site, names)
  for (const host of names) {
    const settings = await hostOutput(host, 'cat /usr/local/bin/etcdctl /etc/etcd/etcd.env')
    for (const other of hosts)
      expect(settings.includes(labHost(other).address), `${host}: ${other}`).toBe(names.includes(other))
  }
}
