import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { coded } from '../../facts.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder, type Clients } from '../../instruments/recorder.ts'
import { hostOutput, labHost, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { labRelease, newestRelease, usualRelease } from '../../lab/releases/versions.ts'
import { loadClients } from '../support/cluster.ts'
import { footprints } from '../support/footprint.ts'
import { eventsOf, expectProblem, problemText, summaryOf } from '../support/run-events.ts'
import { newSite, nextJob, type Site } from '../support/site.ts'
import { cases } from '../support/tier.ts'

const otherVersions = [labRelease['3.3'], '3.5.16', newestRelease]

describe.each(cases([usualRelease], otherVersions))('etcd %s', (version) => {
  const hosts: NodeName[] =
    version === newestRelease ? ['node1', 'node2', 'node3', 'node4', 'node5'] : ['node1', 'node2', 'node3']
  let site: Site

  beforeAll(async () => {
    await labReset(hosts)
    site = await plainSite(hosts, version)
  })

  afterAll(async () => {
    site.remove()
    if (hosts.length > 3) await labReset(hosts.slice(3))
  })

  test('before: up with an edited inventory changes nothing, and names the command', async () => {
    const source = readFileSync(site.file, 'utf8')
    site.edit({ tls: { mode: 'mutual' } })
    const refused = await site.run('up')
    expect(refused.code, refused.stdout).toBe(3)
    expect(problemText(refused)).toMatch(/etcd-deploy tls enable/)
    expect(summaryOf(refused).changed).toEqual([])
    site.edit({ tls: { mode: 'off' } })
    expect(readFileSync(site.file, 'utf8')).toBe(source)
  })

  test('before: without the passphrase of the CA key the command exits with 2 and changes nothing', async () => {
    const before = await footprints(hosts)
    site.edit({ tls: { mode: 'off', pki: { dir: 'pki', passphrase: { file: join(site.folder, 'none') } } } })
    const source = readFileSync(site.file, 'utf8')
    const refused = await site.run(['tls enable', '--yes', '--no-snapshot'])
    expect(refused.code, refused.stdout).toBe(2)
    expect(problemText(refused)).toMatch(/the secret in .*none can't be read/)
    expect(readFileSync(site.file, 'utf8')).toBe(source)
    expect(await footprints(hosts)).toEqual(before)
    site.edit({ tls: { mode: 'off' } })
  })

  // etcd 3.3 and 3.4.23 need several starts until they accept http and https.
  test('the first part ends with a pause, in which members accept http and https', { timeout: 900_000 }, async () => {
    const source = readFileSync(site.file, 'utf8')
    const recorder = await startRecorder(plainClients(hosts))
    const run = await site.run(['tls enable', '--yes'], { timeoutMs: 600_000 })
    const report = await recorder.stop()
    expect(run.code, run.stdout + run.stderr).toBe(0)
    expectUnharmed(report)
    expect(eventsOf(run, 'pause')).toHaveLength(1)
    expect(readFileSync(site.file, 'utf8')).toBe(source.replace('"mode": "off"', '"mode": "mutual"'))
    const clientFile = join(site.pki, 'test', 'clients', 'ca.crt')
    expect(eventsOf(run, 'note').map(({ message }) => message)).toContainEqual(expect.stringContaining(clientFile))
    for (const host of hosts) {
      expect(await listens(host, 'ETCD_LISTEN_PEER_URLS')).toEqual([expect.stringMatching(/^https:/)])
      expect(await hostOutput(host, plainGet)).toBe('')
    }
  })

  test('at the pause up refuses, and up and status name the command that resumes', async () => {
    const up = await site.run('up')
    expect(up.code).toBe(3)
    expect(problemText(up)).toMatch(/etcd-deploy tls enable --continue/)
    const status = await site.run('status')
    expect(status.stdout).toMatch(/tls enable --continue/)
    const again = await site.run('tls enable')
    expect(again.code, again.stdout).toBe(0)
    expect(summaryOf(again)).toMatchObject({ changed: [], restarted: [] })
    expect(eventsOf(again, 'pause')).toHaveLength(1)
  })

  test('at the pause an inventory that lacks a member is refused, and nothing is changed on hosts or controller', async () => {
    const other = await newSite({ nodes: hosts, version, tls: { mode: 'off' }, from: site })
    onTestFinished(() => other.remove())
    other.edit({ nodes: Object.fromEntries(hosts.slice(1).map((name) => [name, { address: labHost(name).address }])) })
    const source = readFileSync(other.file, 'utf8')
    const issued = readdirSync(other.pki, { recursive: true })
    const before = await footprints(hosts)
    const refused = await other.run(['tls enable', '--continue', '--yes'])
    expect(refused.code, refused.stdout).toBe(3)
    expectProblem(refused, coded('member-not-in-inventory', 'node1'))
    expect(readFileSync(other.file, 'utf8')).toBe(source)
    expect(readdirSync(other.pki, { recursive: true })).toEqual(issued)
    expect(await footprints(hosts)).toEqual(before)
  })

  test(
    '--continue in a new job: clients with https lose nothing, and http is rejected',
    { timeout: 300_000 },
    async () => {
      site = await nextJob(site)
      const recorder = await startRecorder(await loadClients(site))
      const run = await site.run(['tls enable', '--continue'], { timeoutMs: 280_000 })
      const report = await recorder.stop()
      expect(run.code, run.stdout + run.stderr).toBe(0)
      expectUnharmed(report)
      for (const host of hosts) {
        expect(await listens(host, 'ETCD_LISTEN_CLIENT_URLS')).not.toContainEqual(expect.stringMatching(/^http:/))
        expect((await onHost(host, plainGet)).code).not.toBe(0)
      }
      expect(await hostOutput('node1', 'etcdctl endpoint health --cluster 2>&1')).toContain('https://')
      const after = await site.run('up')
      expect(summaryOf(after)).toMatchObject({ changed: [], restarted: [] })
      expect((await site.run(['tls enable', '--continue'])).code).toBe(0)
    },
  )
})

const plainGet = 'ETCDCTL_API=3 /opt/etcd/bin/etcdctl --endpoints http://127.0.0.1:2379 --command-timeout=3s get x'

async function plainSite(hosts: NodeName[], version: string): Promise<Site> {
  const site = await newSite({ nodes: hosts, version, tls: { mode: 'off' } })
  const run = await site.run('up')
  expect(run.code, run.stdout).toBe(0)
  return site
}

function plainClients(hosts: NodeName[]): Clients {
  return { endpoints: hosts.map((name) => ({ name, url: `http://${labHost(name).address}:2379` })) }
}

async function listens(host: NodeName, variable: string): Promise<string[]> {
  const text = await hostOutput(host, `sed -n 's/^${variable}=//p' /etc/etcd/etcd.env`)
  return text.trim().replaceAll(/["']/g, '').split(',')
}
