import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { otherAddress, setAddresses } from '../../lab/addresses.ts'
import { cutPort, healPorts, hostOutput, killHost, labHost, labReset, startHost, type NodeName } from '../../lab/lab.ts'
import { lockIsFree, temporaryIn } from '../kill/leftovers.ts'
import { addressesNow, otherOf } from '../support/addresses-now.ts'
import { clientsAt, expectHealthy } from '../support/cluster.ts'
import { newSite, type Site } from '../support/site.ts'
import { ending, expectDone, eventText } from '../support/run-events.ts'
import { untilHealthy } from '../support/until-healthy.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  await Promise.all(hosts.map((host) => setAddresses(host, [labHost(host).address, otherAddress(host)])))
  site = await newSite({ nodes: hosts })
  await expectDone(site.run('up'))
})

afterAll(async () => {
  site.remove()
  await labReset(hosts)
})

test(
  'if the host of the member loses power during change-ip, the same command finishes',
  { timeout: 600_000 },
  async () => {
    const { places, command } = await toTheOther()
    const run = site.run(command)
    await restarting('node2')
    await killHost('node2')
    await startHost('node2')
    const broken = await run
    const again = broken.code === 0 ? broken : await site.run(command)
    expect(again.code, `${eventText(broken)}\n${eventText(again)}`).toBe(0)
    await expectIntact(broken, places.after)
  },
)

test(
  'if the member loses its peers during change-ip, the command waits for it, or the same command finishes',
  { timeout: 600_000 },
  async () => {
    const { places, command } = await toTheOther()
    const recorder = await startRecorder(await clientsAt(site, { node2: undefined }))
    const run = site.run(command)
    await restarting('node2')
    await cutPort('node2', 2380)
    await sleep(15_000)
    await healPorts('node2')
    const broken = await run
    const again = broken.code === 0 ? broken : await site.run(command)
    const report = await recorder.stop()
    expect(again.code, `${eventText(broken)}\n${eventText(again)}`).toBe(0)
    expectUnharmed(report, { longestGapMs: 2000 })
    // TCP doubles its time between two attempts.
    await untilHealthy(() => expectHealthy('node1').then(() => true))
    await expectIntact(broken, places.after)
  },
)

async function toTheOther() {
  const [, before = ''] = await addressesNow(hosts)
  const after = otherOf('node2', before)
  await setAddresses('node2', [before, after])
  return { places: { before, after }, command: ['change-ip', 'node2', after, '--yes', '--no-snapshot'] }
}

async function restarting(host: NodeName): Promise<void> {
  const pid = await hostOutput(host, 'pidof etcd')
  await hostOutput(host, `for i in $(seq 600); do [ -d /proc/${pid.trim()} ] || exit 0; sleep 0.05; done; exit 1`)
}

async function expectIntact(killed: Run, at: string): Promise<void> {
  const end = ending(killed)
  await expectHealthy('node1')
  expect(await hostOutput('node1', 'etcdctl member list'), end).toContain(`https://${at}:2380`)
  const status = await site.run('status')
  expect(status.code, `${end}\n${status.stdout}`).toBe(0)
  for (const host of hosts) {
    expect(await lockIsFree(host), `${end}: the lock of ${host}`).toBe(true)
    expect(
      await hostOutput(host, "find / /run -xdev -name '.*.etcd-deploy.*'; ls /var/lib/etcd-deploy/etcd"),
      end,
    ).toBe('formed.json\nready\n')
  }
  expect(temporaryIn(site.folder), end).toEqual([])
}
