import { readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { coded } from '../../facts.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { otherAddress, setAddresses } from '../../lab/addresses.ts'
import { cutPort, healPorts, hostOutput, killHost, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { lockIsFree, listTemporaryFiles } from '../kill/leftovers.ts'
import { readPeerAddresses, otherOf } from '../support/addresses-now.ts'
import { bootHost } from '../support/boot-host.ts'
import { loadClientsAt, expectHealthy } from '../support/cluster.ts'
import { ending, eventText, expectDone, expectProblem, problemText, summaryOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { untilAllHealthy } from '../support/until-healthy.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  await Promise.all(hosts.map((host) => setAddresses(host, [labHost(host).address, otherAddress(host)])))
  site = await newSite({ nodes: hosts })
  await expectDone(site.run('up'))
})

afterAll(() => site.remove())

test('moves a member to a DNS name and back while its ssh.host differs from its address', async () => {
  const { address, sshPort = 22 } = labHost('node3')
  const name = 'etcd3.lab.test'
  await Promise.all(hosts.map((host) => hostOutput(host, `echo '${address} ${name}' >>/etc/hosts`)))
  const { nodes } = site.inventory
  site.edit({ nodes: { ...nodes, node3: { address, ssh: { host: '127.0.0.1', port: sshPort } } } })
  const run = await site.run(['change-ip', 'node3', name, '--yes', '--no-snapshot'])
  expect(run.code, run.stdout + run.stderr).toBe(0)
  expect(await peerUrls()).toContain(`https://${name}:2380`)
  await expectHealthy('node1')
  expect(await hostOutput('node3', 'cat /proc/$(pidof etcd)/environ')).toContain(
    'LISTEN_PEER_URLS=https://0.0.0.0:2380',
  )
  const up = await site.run('up')
  expect(summaryOf(up)).toMatchObject({ changed: [], restarted: [] })
  const back = await site.run(['change-ip', 'node3', address, '--yes', '--no-snapshot'])
  expect(back.code, back.stdout + back.stderr).toBe(0)
  expect(await peerUrls()).toContain(`https://${address}:2380`)
  site.edit({ nodes })
})

test('if code computes the address, change-ip prints the edit and stays unfinished until the user has made it', async () => {
  const [old, other] = [labHost('node1').address, otherAddress('node1')]
  const source = readFileSync(site.file, 'utf8')
  writeFileSync(site.file, source.replace(`"${old}"`, `process.env['NODE1'] ?? "${old}"`))
  const computed = readFileSync(site.file, 'utf8')
  const run = await site.run(['change-ip', 'node1', other, '--yes', '--no-snapshot'])
  expect(run.code, run.stdout + run.stderr).toBe(0)
  expect(run.stdout).toContain(`nodes.node1.address: '${other}' (now '${old}')`)
  expect(await peerUrls()).toContain(`https://${other}:2380`)
  expect(readFileSync(site.file, 'utf8')).toBe(computed)
  const up = await site.run('up')
  expect(up.code).toBe(3)
  expectProblem(up, coded('operation-unfinished', 'change-ip'))
  expect((await site.run('status')).stdout).toMatch(/change-ip/)
  const env = { NODE1: other }
  const closed = await site.run('change-ip', { env })
  expect(closed.code, closed.stdout).toBe(0)
  const after = await site.run('up', { env })
  expect(after.code, after.stdout).toBe(0)
  expect(summaryOf(after)).toMatchObject({ changed: [], restarted: [] })
  writeFileSync(site.file, source.replace(old, other))
})

test('up prints the change-ip command for an address that was edited by hand, and that command moves the member', async () => {
  const [old, other] = [labHost('node2').address, otherAddress('node2')]
  const source = readFileSync(site.file, 'utf8')
  writeFileSync(site.file, source.replace(old, other))
  // known_hosts has no key for this address yet.
  const up = await site.run(['up', '--accept-new-host-keys'])
  expect(up.code, up.stdout).toBe(3)
  const line = new RegExp(`etcd-deploy (change-ip node2 ${other}) -i ${site.file}$`, 'm').exec(problemText(up))?.[1]
  expect(line, problemText(up)).toBeDefined()
  const run = await site.run([...(line ?? '').split(' '), '--yes', '--no-snapshot'])
  expect(run.code, run.stdout + run.stderr).toBe(0)
  expect(await peerUrls()).toContain(`https://${other}:2380`)
})

test(
  'if the host of the member loses power during change-ip, the same command finishes',
  { timeout: 600_000 },
  async () => {
    const { places, command } = await toTheOther()
    const run = site.run(command)
    await restarting('node2')
    await killHost('node2')
    await bootHost('node2')
    const broken = await run
    const again = broken.code === 0 ? broken : await site.run(command)
    expect(again.code, `${eventText(broken)}\n${eventText(again)}`).toBe(0)
    expect(broken.stdout).not.toContain('ETCDCTL_API')
    await expectIntact(broken, places.after)
  },
)

test(
  'if the member loses its peers during change-ip, the command waits for it, or the same command finishes',
  { timeout: 600_000 },
  async () => {
    const { places, command } = await toTheOther()
    const recorder = await startRecorder(await loadClientsAt(site, { node1: otherAddress('node1'), node2: undefined }))
    const run = site.run(command)
    await restarting('node2')
    await cutPort('node2', 2380)
    await sleep(10_000)
    await healPorts('node2')
    const broken = await run
    const again = broken.code === 0 ? broken : await site.run(command)
    const report = await recorder.stop()
    expect(again.code, `${eventText(broken)}\n${eventText(again)}`).toBe(0)
    expectUnharmed(report, { longestGapMs: 2000 })
    // TCP doubles its time between two attempts.
    await untilAllHealthy('node1')
    await expectIntact(broken, places.after)
  },
)

function peerUrls(): Promise<string> {
  return hostOutput('node1', 'etcdctl member list')
}

async function toTheOther() {
  const [, before = ''] = await readPeerAddresses(hosts)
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
    ).toBe('formed.json\nready\nrefuse-if-replaced.sh\n')
  }
  expect(listTemporaryFiles(site.folder), end).toEqual([])
}
