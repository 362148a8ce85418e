import { readFileSync, writeFileSync } from 'node:fs'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { startRecorder } from '../../instruments/recorder.ts'
import { labReset, type NodeName } from '../../lab/lab.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { loadClientsAt } from '../support/cluster.ts'
import { readVersionOn } from '../support/releases.ts'
import { eventText, expectDone } from '../support/run-events.ts'
import { newSite, fetchTarball, type Site } from '../support/site.ts'
import { expectRepaired, Hosts } from './host-lost.ts'

const nodes: NodeName[] = ['node1', 'node2', 'node3']
const hosts = new Hosts(nodes, 'node4')
let site: Site
let present: string = labRelease['3.7']

beforeAll(async () => {
  await labReset([...nodes, 'node4'])
  site = await newSite({ nodes, version: present })
  await expectDone(site.run('up'))
})
afterAll(() => site.remove())

const run = (args: string[]) => site.run(args, { timeoutMs: 400_000 })
const clients = () => loadClientsAt(site, Object.fromEntries(nodes.map((node) => [node, hosts.address(node)])))

// simulation/replay.test.ts has the way up.
test.each([
  { release: labRelease['3.6'], restarts: 1, joinsWith: labRelease['3.7'] },
  { release: labRelease['3.5'], restarts: 2, joinsWith: labRelease['3.5'] },
])(
  'a host dies after $restarts restarts with etcd $release, and its replacement joins with $joinsWith',
  { timeout: 600_000 },
  async ({ release, restarts, joinsWith }) => {
    // The inventory's source has only the new release from now on.
    writeFileSync(
      site.file,
      readFileSync(site.file, 'utf8').replace(await fetchTarball(present), await fetchTarball(release)),
    )
    present = release
    const recorder = await startRecorder(await clients())
    const upgrade = ['upgrade', release, '--yes', '--no-snapshot']
    const killed = []
    while (killed.length < restarts)
      killed.push(await site.run(upgrade, { killAfter: '"change-end".*restart the member with', timeoutMs: 400_000 }))
    for (const each of killed) expect(each.signal, eventText(each)).toBe('SIGKILL')
    const node = hosts.untouched('restart the member with', ...killed)
    await hosts.loseAndReplace(node, run)
    recorder.use(await clients())
    expect(await readVersionOn(hosts.of(node))).toBe(joinsWith)
    await expectDone(run(['upgrade']))
    for (const each of nodes) expect(await readVersionOn(hosts.of(each))).toBe(release)
    await expectRepaired(run, recorder)
  },
)
