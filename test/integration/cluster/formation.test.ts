import { existsSync, readdirSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { cutPort, healPorts, hostOutput, killHost, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { bootHost } from '../support/boot-host.ts'
import { expectHealthy } from '../support/cluster.ts'
import { footprints } from '../support/footprint.ts'
import { expectReported, eventsOf, expectDone, problemsOf, summaryOf, problemText } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { cases, isReleaseRun } from '../support/tier.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']

async function siteFor(): Promise<Site> {
  await labReset(hosts)
  const site = await newSite({ nodes: hosts })
  onTestFinished(() => site.remove())
  return site
}

async function tokens(): Promise<string[]> {
  const script = `sed -n 's/^ETCD_INITIAL_CLUSTER_TOKEN=//p' /etc/etcd/etcd.env`
  return Promise.all(hosts.map(async (host) => (await hostOutput(host, script)).trim()))
}

/** Counts the events before the first start of a member: lock and stage, then begin and end of six changes for each of three hosts. */
const lastBeforeStart = 2 + 2 * 3 * 6

test.each(
  cases(
    [
      { when: 'before any member starts', killAt: lastBeforeStart, started: false },
      {
        when: 'after the first member has started and recorded the cluster',
        killAt: lastBeforeStart + 2 * 3 + 4,
        started: true,
      },
    ],
    [{ when: 'while members start', killAt: lastBeforeStart + 2, started: true }],
  ),
)('a bootstrap that was killed $when resumes with the same cluster token', async ({ killAt, started }) => {
  const site = await siteFor()
  const killed = await site.run('up', { killAt })
  expect(killed.signal).toBe('SIGKILL')
  expect(eventsOf(killed, 'change-begin').some(({ what }) => what.endsWith(' as the member starts'))).toBe(started)
  const begun = await tokens()
  expect(new Set(begun).size).toBe(1)
  await expectDone(site.run('up'))
  await expectHealthy('node1')
  expect(await tokens()).toEqual(begun)
  expect(summaryOf(await site.run('up')).changed).toEqual([])
})

if (!isReleaseRun)
  test('Ctrl-C while members start leaves no temporary files, and the same command resumes', async () => {
    const site = await siteFor()
    const run = await site.run('up', { killAt: lastBeforeStart + 1, signal: 'SIGINT' })
    expect(run.code).toBe(130)
    expect(problemText(run)).toMatch(/interrupted[^]*run the same command again/)
    expectReported('Ctrl-C', run)
    await expectDone(site.run('up'))
    await expectHealthy('node1')
  })

if (!isReleaseRun)
  test('if a peer port is blocked while members start, up names the member that it waits for, and succeeds', async () => {
    const site = await siteFor()
    const running = site.run('up')
    // By now preflight has ended, and the binaries are being sent.
    await untilFileOn('node3', '/opt/etcd/bin')
    await cutPort('node3', 2380, 'both')
    await hostOutput('node1', `timeout 90 sh -c 'until systemctl is-active etcd; do sleep 0.2; done'`)
    // node3 has time to report its state.
    await sleep(6000)
    await healPorts('node3')
    const run = await running
    expect(run.code, run.stdout).toBe(0)
    const states = eventsOf(run, 'progress').filter(({ state }) => state !== undefined)
    const last = (host: string) => states.findLast((event) => event.host === host && event.state !== 'healthy')?.state
    expect(last('node3')).toBe('waiting for peers')
    const order = states.filter(({ state }) => state === 'healthy').map(({ host }) => host)
    expect(order.at(-1)).toBe('node3')
    await expectHealthy('node3')
  })

if (!isReleaseRun)
  describe('from new hosts to a cluster that survives a boot', () => {
    let site: Site

    beforeAll(async () => {
      await labReset(hosts)
      site = await newSite({ nodes: hosts })
    })
    afterAll(() => site.remove())

    test('plan for a new cluster lists all changes of each host, and changes nothing on hosts or controller', async () => {
      const before = await footprints(hosts)
      const planned = await runEtcdDeploy(['plan', site.file, '--detailed-exitcode', '--verbose'], {
        timeoutMs: 60_000,
        env: site.env,
      })
      expect(planned.code, planned.stdout + planned.stderr).toBe(4)
      for (const host of hosts)
        expect(planned.stdout).toMatch(new RegExp(`^  .*\\b${host}\\b.*: start the member$`, 'm'))
      expect(planned.stdout).toMatch(/^ *\+ETCD_INITIAL_CLUSTER_STATE=new$/m)
      expect(planned.stdout).toMatch(/\+RequiresMountsFor=\/var\/lib\/etcd$/m)
      expect(planned.stdout).not.toMatch(/PRIVATE KEY/)
      expect(planned.stdout).toMatch(/^\d+ changes on 3 hosts\. No member restarts\.$/m)
      expect(await footprints(hosts)).toEqual(before)
      expect(existsSync(site.pki)).toBe(false)
      expect(readdirSync(site.folder).toSorted()).toEqual(['inventory.ts', 'state'])

      const { code, stdout } = await site.run('plan')
      expect(code, stdout).toBe(0)
      const plan = stdout.split('\n').find((line) => line.includes('"type":"plan"')) ?? ''
      const { pki, waves } = JSON.parse(plan) as { pki: string[]; waves: { host: string; what: string }[][] }
      // Each host needs a server, a peer and an admin certificate, and the controller one of its own.
      expect(pki).toEqual(['make the CA', 'issue 10 certificates'])
      const starts = waves.findIndex((wave) => wave.some(({ what }) => what === 'start the member'))
      expect(waves[starts]?.map(({ host, what }) => [host, what])).toEqual([
        ...hosts.flatMap((host) => [
          [host, `push etcdutl ${site.inventory.version} as the member starts`],
          [host, 'start the member'],
        ]),
        ...hosts.map((host) => [host, 'install the timers for backups']),
      ])
      // The first wave pushes files. The second starts the members, which also records that the cluster exists.
      expect([starts, waves.length]).toEqual([1, 2])
    })

    test('up refuses --on for a new cluster', async () => {
      const before = await footprints(hosts)
      const run = await site.run(['up', '--on', 'node1'])
      expect(run.code).toBe(3)
      expect(problemText(run)).toMatch(/--on cannot limit a bootstrap/)
      expect(await footprints(hosts)).toEqual(before)
    })

    test('up resumes a bootstrap that failed because of its settings once they are correct', async () => {
      // Members would connect to each other through this proxy.
      const { ssh } = site.inventory
      site.edit({ service: { dropIn: ['Environment=HTTPS_PROXY=http://127.0.0.1:9'] } })
      site.edit({ ssh: { ...ssh, timeouts: { start: '8s' } } })
      const failed = await site.run('up')
      expect(failed.code).toBe(1)
      expect(new Set(problemsOf(failed).map(({ host }) => host))).toEqual(new Set(hosts))
      expect(problemText(failed)).toMatch(/the member did not become healthy/)
      expectReported('members that connect through a proxy', failed)
      const begun = await tokens()
      site.edit({ service: {}, ...(ssh && { ssh }) })
      await expectDone(site.run('up'))
      await expectHealthy('node1')
      expect(await tokens()).toEqual(begun)
    })

    test('a member starts by itself after its host has lost power', async () => {
      await killHost('node2')
      await bootHost('node2')
      await hostOutput('node1', 'timeout 30 sh -c "until etcdctl endpoint health --cluster; do sleep 0.2; done"')
      expect(summaryOf(await site.run('up')).changed).toEqual([])
    })

    test('a member whose disk is not mounted does not start as a new one, and its journal says why', async () => {
      await hostOutput('node1', 'systemctl stop etcd; mv /var/lib/etcd/member /var/lib/etcd.kept')
      await onHost('node1', 'timeout 5 systemctl start etcd')
      expect(await hostOutput('node1', 'ls -A /var/lib/etcd')).toBe('')
      expect(await hostOutput('node1', 'journalctl -u etcd -n 20 -o cat --no-pager')).toMatch(
        /refusing to start: this member was ready once, but its data is not in \/var\/lib\/etcd; is a file system not mounted\?/,
      )
      await hostOutput('node1', 'systemctl stop etcd; mv /var/lib/etcd.kept /var/lib/etcd/member; systemctl start etcd')
      await expectHealthy('node1')
    })
  })

async function untilFileOn(host: NodeName, path: string): Promise<void> {
  await hostOutput(host, `timeout 30 sh -c 'until [ -e ${path} ]; do sleep 0.02; done'`)
}
