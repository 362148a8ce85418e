import { setTimeout as sleep } from 'node:timers/promises'

import { beforeAll, test } from 'vitest'

import type { NodeOptions } from '#inventory/define.ts'
import { hostOutput, labHost, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { lockIsFree } from '../kill/leftovers.ts'
import { startEtcdDeploy } from '../kill/started.ts'
import { leadership } from '../support/cluster.ts'
import { expectRepaired } from '../support/expect-repaired.ts'
import { footprints } from '../support/footprint.ts'
import { expectReported, expectDone, problemsOf } from '../support/run-events.ts'
import { startTimes } from '../support/served-certificates.ts'
import { newSite, type Site } from '../support/site.ts'

/** Both tests mostly wait, so they run at the same time, on different hosts. */
const hosts: NodeName[] = ['node1', 'node2', 'node3']
const others: NodeName[] = ['node4', 'node5', 'node6']

beforeAll(async () => {
  await labReset([...hosts, ...others])
  return () => Promise.all(others.map((host) => onHost(host, 'systemctl disable --now etcd')))
})

test.concurrent(
  'a member that starts while SSH is cut becomes healthy by itself, and the next up need not start it',
  { timeout: 300_000 },
  async ({ expect, onTestFinished }) => {
    const site = await newSite({ nodes: others })
    onTestFinished(() => site.remove())
    const running = site.run('up')
    await hostOutput('node5', "timeout 90 sh -c 'until pidof etcd; do sleep 0.02; done'")
    onTestFinished(() => restoreController(['node5']))
    await cutFromController(['node5'])
    const run = await running
    expect(run.code, run.stdout).toBe(1)
    expect(problemsOf(run)).toMatchObject([{ host: 'node5', code: 'connection-lost' }])
    expectReported('SSH is cut while the member starts', run)
    await hostOutput('node4', 'etcdctl endpoint health --cluster')
    await hostOutput('node4', 'etcdctl put kept through-it-all')
    const started = await startTimes(others)
    await restoreController(['node5'])
    await expectRepaired(site)
    expect(await startTimes(others)).toEqual(started)
    expect(await hostOutput('node5', 'etcdctl get kept')).toBe('kept\nthrough-it-all\n')
  },
)

test.concurrent(
  'if a controller loses its network, a second one takes over, and no script of the first changes anything later',
  { timeout: 600_000 },
  async ({ expect, onTestFinished }) => {
    const site = await newSite({ nodes: hosts })
    onTestFinished(() => site.remove())
    await expectDone(site.run('up'))
    await hostOutput('node1', 'etcdctl put kept through-it-all')
    const { leader } = await leadership('node1')
    const [first = 'node1'] = hosts.filter((host) => host !== leader)
    site.edit({
      settings: { 'snapshot-count': 10_001 },
      ssh: { ...site.inventory.ssh, timeouts: { start: '70s' } },
    })
    // The first controller still waits for its restarted member, and would then roll it back.
    await hostOutput(first, `systemd-run -q --unit freeze sh -c '${freezeNext}'`)
    const one = startEtcdDeploy(['up', '-i', site.file, '--json'], site.env)
    onTestFinished(() => one.signal('SIGKILL'))
    await one.printed(new RegExp(`"host":"${first}","what":"restart the member","state":"waiting for peers"`))
    expect(await hostOutput(first, settings)).toContain('10001')
    onTestFinished(() => restoreController(hosts))
    await cutFromController(hosts)
    const sinceMs = performance.now()

    const other = await secondController(site)
    onTestFinished(() => other.remove())
    const run = await other.run('up')
    expect(run.code, run.stdout).toBe(3)
    expect(problemsOf(run)[0]?.answered).toMatch(/held by .*, etcd-deploy up, since 20/)
    expectReported('the lock of a controller without network', run)
    for (const host of hosts) await expect.poll(() => lockIsFree(host), { timeout: 60_000, interval: 1000 }).toBe(true)
    expect(performance.now() - sinceMs).toBeLessThan(60_000)
    await hostOutput(first, 'pkill -CONT -x etcd')
    await expectRepaired(other)
    const [after, started] = [await footprints(hosts), await startTimes(hosts)]
    const gone = await one.ended
    expect(gone.code, gone.output).toBe(1)
    expect(problemsOf(gone)[0]?.code).toBe('connection-lost')
    expectReported('a controller without network', gone)
    // After 70 s its script would roll the member back.
    await sleep(Math.max(0, 75_000 - (performance.now() - sinceMs)))
    await restoreController(hosts)
    await sleep(3000)
    expect([await footprints(hosts), await startTimes(hosts)]).toEqual([after, started])
    for (const host of hosts) {
      expect(await hostOutput(host, settings), host).toContain('10002')
      expect(await hostOutput(host, 'etcdctl get kept'), host).toBe('kept\nthrough-it-all\n')
    }
  },
)

const freezeNext =
  'old=$(pidof etcd); until new=$(pidof etcd) && [ "$new" != "$old" ]; do sleep 0.01; done; kill -STOP $new'
const settings = 'grep SNAPSHOT_COUNT /etc/etcd/etcd.env'

/** Connects by IPv6, which the firewall rules below do not cut, and has other settings. */
async function secondController(of: Site): Promise<Site> {
  const other = await newSite({ nodes: hosts, from: of })
  const nodes = hosts.map((name): [string, NodeOptions] => {
    const { address, address6 } = labHost(name)
    return [name, { address, ssh: { host: address6 } }]
  })
  other.edit({ nodes: Object.fromEntries(nodes), settings: { 'snapshot-count': 10_002 } })
  return other
}

const rules = ['INPUT ! -i lo -p tcp --dport 22', 'OUTPUT ! -o lo -p tcp --sport 22']

/** Drops all IPv4 packets of SSH, in both directions. */
async function cutFromController(from: readonly NodeName[]): Promise<void> {
  await on(from, (rule) => `iptables -w -I ${rule} -j DROP`)
}

async function restoreController(from: readonly NodeName[]): Promise<void> {
  await on(from, (rule) => `while iptables -w -D ${rule} -j DROP 2>/dev/null; do :; done`)
}

async function on(some: readonly NodeName[], line: (rule: string) => string): Promise<void> {
  await Promise.all(some.map((host) => hostOutput(host, rules.map(line).join('\n'))))
}
