import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { reportLine, startRecorder, type Clients } from '../../instruments/recorder.ts'
import { otherAddress, setAddresses } from '../../lab/addresses.ts'
import { hostOutput, labHost, labReset, nodes, type NodeName } from '../../lab/lab.ts'
import { labRelease, newestRelease } from '../../lab/releases/versions.ts'
import { loadClientsAt } from '../support/cluster.ts'
import { expectDone, summaryOf, problemText } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

/** Each other series once. */
const cells: { version: string; mode: 'mutual' | 'off'; members: number }[] = [
  { version: labRelease['3.3'], mode: 'mutual', members: 3 },
  { version: labRelease['3.4'], mode: 'mutual', members: 1 },
  { version: '3.5.16', mode: 'off', members: 3 },
  { version: newestRelease, mode: 'mutual', members: 5 },
]

describe.each(cells)('etcd $version, TLS $mode, $members members', ({ version, mode, members }) => {
  const hosts = nodes.slice(0, members)
  const alone = members === 1 ? ['--allow-downtime'] : []
  let site: Site

  beforeAll(async () => {
    await labReset([...hosts])
    await Promise.all(hosts.map((host) => setAddresses(host, [labHost(host).address, otherAddress(host)])))
    site = await newSite({ nodes: hosts, version, tls: { mode } })
    await expectDone(site.run('up'))
  })

  afterAll(async () => {
    site.remove()
    if (members > 3) await labReset(hosts.slice(3))
  })

  test('moves every member, one after the other, without losing a write', { timeout: 600_000 }, async () => {
    const recorder = await startRecorder(await clients(site, mode, {}))
    onTestFinished(() => recorder.abandon())
    const moved: Record<string, string> = {}
    for (const host of hosts) {
      const to = otherAddress(host)
      const run = await site.run(['change-ip', host, to, '--yes', ...alone])
      expect(run.code, run.stdout + run.stderr).toBe(0)
      expect(summaryOf(run).restarted).toEqual([host])
      moved[host] = to
      recorder.use(await clients(site, mode, moved))
    }
    const report = await recorder.stop()
    expectUnharmed(report, members === 1 ? { failed: Infinity } : {})
  })

  test('moves all members after all addresses are gone, without losing data', { timeout: 600_000 }, async () => {
    const recorder = await startRecorder(
      await clients(site, mode, Object.fromEntries(hosts.map((host) => [host, otherAddress(host)]))),
    )
    onTestFinished(() => recorder.abandon())
    await sleep(1000)
    await Promise.all(hosts.map((host) => setAddresses(host, [labHost(host).address])))
    const map = hosts.map((host) => `${otherAddress(host)}=${labHost(host).address}`).join(',')
    const run = await site.run(['change-ip', '--map', map, '--yes', ...alone])
    expect(run.code, run.stdout + run.stderr).toBe(0)
    recorder.use(await clients(site, mode, {}))
    await sleep(1000)
    const report = await recorder.stop()
    console.log(`${version}, ${mode}, ${members}: ${reportLine(report)}`)
    expectUnharmed(report, { failed: Infinity })
    expect(readFileSync(site.file, 'utf8')).not.toContain(otherAddress(hosts[0] ?? 'node1'))
    const list = await hostOutput('node1', 'etcdctl member list')
    for (const host of hosts) {
      expect(list).not.toContain(otherAddress(host))
      expect(await hostOutput(host, 'iptables -t nat -S')).not.toContain('etcd-deploy')
    }
  })

  test('changes ports, and an address from IPv4 to IPv6', { timeout: 600_000 }, async () => {
    const [first = 'node1', second = first] = hosts
    const all = await clients(site, mode, {})
    const staying = all.endpoints.filter(({ name }) => name !== first && name !== second)
    const recorder = staying.length > 0 ? await startRecorder({ ...all, endpoints: staying }) : undefined
    onTestFinished(() => recorder?.abandon())
    const ports = await site.run([
      'change-ip',
      first,
      '--peer-port',
      '12380',
      '--client-port',
      '12379',
      '--yes',
      ...alone,
    ])
    expect(ports.code, ports.stdout + ports.stderr).toBe(0)
    const { address6 } = labHost(second)
    const v6 = await site.run(['change-ip', second, address6, '--yes', ...alone])
    expect(v6.code, v6.stdout + v6.stderr).toBe(0)
    if (recorder !== undefined) expectUnharmed(await recorder.stop())
    const list = await hostOutput(first, 'etcdctl member list')
    expect(list).toContain(':12380')
    expect(list).toContain(`//[${address6}]:`)
    expect(readFileSync(site.file, 'utf8')).toContain(address6)
    const up = await site.run('up')
    expect(up.code, problemText(up)).toBe(0)
    expect(summaryOf(up)).toMatchObject({ changed: [], restarted: [] })
  })
})

async function clients(site: Site, mode: string, places: Record<string, string>): Promise<Clients> {
  if (mode !== 'off') return loadClientsAt(site, places)
  const endpoints = Object.keys(site.inventory.nodes).map((name) => ({
    name,
    url: `http://${places[name] ?? labHost(name as NodeName).address}:2379`,
  }))
  return { endpoints }
}
