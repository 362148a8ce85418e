import { expect, onTestFinished, test } from 'vitest'

import { canBuildGoClient } from '../../go-client/client.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { delayPeers } from '../../lab/delay/delay.ts'
import { hostOutput, killHost, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { bootHost } from '../support/boot-host.ts'
import { leadership, loadClients } from '../support/cluster.ts'
import { nodesInFile } from '../support/lost-hosts.ts'
import { eventText, expectDone, expectOutcome, notesOf, stoppedMembers } from '../support/run-events.ts'
import { newSite } from '../support/site.ts'
import { startGo } from '../support/start-go.ts'
import { statusOf, textOf } from './support.ts'

const zones = { node1: 'east', node2: 'east', node3: 'west', node4: 'west', node5: 'north' } as const
const hosts = Object.keys(zones) as (keyof typeof zones)[]
const east: NodeName[] = ['node1', 'node2']
const nodes = Object.fromEntries(hosts.map((name) => [name, { address: labHost(name).address, zone: zones[name] }]))

async function newHosts(names: readonly (keyof typeof zones)[]): Promise<void> {
  await labReset([...names])
  for (const name of names)
    await delayPeers(
      name,
      hosts.filter((other) => zones[other] !== zones[name]),
      20,
    )
}

const isRunning = async (host: NodeName): Promise<boolean> =>
  (await hostOutput(host, 'systemctl show -p MainPID --value etcd')).trim() !== '0'

test.runIf(canBuildGoClient)(
  'five members in three zones outlast a hold and the loss of a zone',
  { timeout: 900_000 },
  async () => {
    await newHosts(hosts)
    onTestFinished(async () => void (await labReset(hosts)))
    const ana = await newSite({ nodes: hosts, leaderZone: 'east', state: { passphrase: { env: 'PASSPHRASE' } } })
    ana.edit({ nodes, ssh: { ...ana.inventory.ssh, timeouts: { connect: '4s', start: '60s' } } })
    ana.env['PASSPHRASE'] = 'five members on three sites, two people'
    await expectDone(ana.run('up'))
    const ben = await newSite({ ...ana.inventory, nodes: hosts, from: ana })
    ben.edit({ nodes })
    ben.env['PASSPHRASE'] = ana.env['PASSPHRASE']
    onTestFinished(() => [ana, ben].forEach((site) => site.remove()))
    expect(east).toContain((await leadership('node5')).leader)
    expect((await statusOf(ana, 0)).quorum.survivesAnyZone).toBe(true)
    // The connections from other zones take the way with the delay.
    const rules = await hostOutput('node1', 'iptables -w -t nat -nvL PREROUTING')
    expect(rules).toMatch(/^ *[1-9]\d* +\S+ REDIRECT/m)
    const goClient = await startGo(ana)
    const recorder = await startRecorder({ ...(await loadClients(ana)), writers: 2, rate: 0.05 })
    onTestFinished(() => recorder.abandon())

    // The wrong pair would leave two zones.
    expectOutcome(await ana.run(['member remove', 'node4', 'node5']), 3, [{ code: 'zone-at-risk' }])
    expectOutcome(await ana.run(['stop', '--on', 'east,north', '--hold', 'too many']), 3, [{ code: 'quorum-at-risk' }])

    // Ana holds the leader's zone. One host boots, and the other one stays off.
    const reason = 'new UPS, "50%" done: ask https://ana@example.com/ü \\'
    await expectDone(ana.run(['stop', '--on', 'east', '--hold', reason]))
    await Promise.all(east.map(killHost))
    await bootHost('node1')
    const held = await statusOf(ben, 4)
    expect(held.members.filter(({ health }) => health === 'held').map(({ hold }) => hold?.reason)).toEqual([
      reason,
      reason,
    ])
    expect(held.zones?.map(({ survivesLoss }) => survivesLoss)).toEqual([true, false, false])
    expect(JSON.stringify(held)).not.toMatch(/member (remove|replace)/)
    expect(await textOf(ben, 4, 'status')).toContain(
      'does not survive the loss of zone west (1 left) or north (2 left)',
    )
    await expectDone(ben.run('maintain'))

    // Ben's work goes on as far as the quorum allows: new certificates need no restart, a new setting does.
    ben.edit({ tls: { sans: ['etcd.example.com'] } })
    await expectDone(ben.run(['up', '--yes']))
    expectOutcome(await ben.run(['restart', '--on', 'west']), 3, [{ code: 'quorum-at-risk' }])
    await bootHost('node2')
    await expectDone(ben.run(['start', '--on', 'node2']))
    ben.edit({ settings: { 'snapshot-count': 20_000 } })
    const up = await ben.run(['up', '--yes'])
    expect(stoppedMembers(up).toSorted(), eventText(up)).toEqual(['node2', 'node3', 'node4', 'node5'])
    expect([up.code, await isRunning('node1'), (await leadership('node5', { waitS: 1 })).leader]).toEqual([
      0,
      false,
      'node2',
    ])

    // The last member of the zone gets all that before it starts.
    ana.edit(ben.inventory)
    await expectDone(ana.run(['start', '--on', 'east']))
    expect((await statusOf(ana, 0)).drift.changes).toEqual([])

    // The zone is lost for good, and rebuilt.
    await Promise.all(east.map(killHost))
    await expect
      .poll(async () => (await statusOf(ben, 1)).zones?.[0]?.next.at(-1), { timeout: 60_000 })
      .toContain('member remove node1 node2')
    expect((await textOf(ben, 1, 'status')).match(/^✖ (node|zone).*/gm)).toEqual([expect.stringContaining('zone east')])
    const removal = await ben.run(['member remove', 'east', '--yes'])
    expectOutcome(removal, 0, [/cannot survive the loss of zone west/])
    expect(notesOf(removal).match(/snapshot saved/g)).toHaveLength(1)
    expect(nodesInFile(ben)).toEqual(['node3', 'node4', 'node5'])
    await newHosts(['node1', 'node2'])
    ben.edit({ nodes })
    await expectDone(ben.run(['member add', 'east']))
    expect(await textOf(ben, 0, 'maintain')).toContain('move the leader to zone east')
    expect(east).toContain((await leadership('node5')).leader)
    expect((await statusOf(ben, 0)).quorum).toMatchObject({ voters: 5, survivesAnyZone: true })

    // On a busy machine, the election after the loss of the leader's zone may outlast a few requests.
    expectUnharmed(await recorder.stop(), { failed: 10 })
    expect(goClient.events.filter(({ what }) => what === 'lease lost')).toEqual([])
  },
)
