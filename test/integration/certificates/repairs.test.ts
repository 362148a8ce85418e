import { join } from 'node:path'

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import { createPki } from '#pki/open.ts'
import { sansOf } from '#pki/sans.ts'
import type { StoredLeaf } from '#pki/store.ts'
import { shakeHands } from '../../instruments/handshakes.ts'
import { runEtcdDeploy, type Run } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { loadClients, expectHealthy } from '../support/cluster.ts'
import { footprints } from '../support/footprint.ts'
import { loseHost } from '../support/lose-host.ts'
import { expectReported, eventsOf, expectDone, stoppedMembers, summaryOf, problemText } from '../support/run-events.ts'
import { differing, servedSerials, startTimes } from '../support/served-certificates.ts'
import { newSite, type Site } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const everyLeaf = hosts.flatMap((host) => [`${host} server`, `${host} peer`])
const at = '/etc/etcd/tls'
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts })
  await expectDone(site.run('up'))
})

afterAll(() => site.remove())

test('certs list shows each certificate of pki/, of the disks and of the handshakes, and no mismatch', async () => {
  const { run, certificates } = await listed()
  expect(run.code, run.stderr).toBe(0)
  for (const host of hosts)
    for (const use of ['server', 'peer']) {
      const entry = certificates.find((each) => each.name === host && each.use === use)
      expect(entry?.seen.map(({ where }) => where).toSorted(), `${host} ${use}`).toEqual(['disk', 'served'])
      expect(new Set([entry?.pki?.serial, ...(entry?.seen.map(({ serial }) => serial) ?? [])]).size).toBe(1)
    }
  const { serial } = await shakeHands(labHost('node2').address, 2379)
  expect(certificates.find(({ name, use }) => name === 'node2' && use === 'server')?.pki?.serial).toBe(serial)
  expect(certificates.flatMap(({ mismatches }) => mismatches)).toEqual([])
  expect(certificates.find(({ use }) => use === 'CA')?.state).toBe('issuing')
})

test('--max-days exits with 4 and names the certificates that expire so soon, otherwise with 0', async () => {
  expect((await listed('--max-days', '30')).run.code).toBe(0)
  const { run, certificates } = await listed('--max-days', '4000')
  expect(run.code).toBe(4)
  const due = certificates.filter((each) => each.due).map(({ name, use }) => `${name} ${use}`)
  expect(due).toContain('node1 server')
  expect(due).toContain('admin client')
  expect(due).toHaveLength(3 * hosts.length + 1)
})

test('certs list reports a server certificate of another CA, and up replaces it without a restart', async () => {
  const [stray, started] = [await strayLeaf(), await startTimes(hosts)]
  await write('node2', 'server.crt', stray.certificate.pem)
  await write('node2', 'server.key', stray.key.reveal())
  await expect(trustedBy('node2')).rejects.toThrow(/self.signed|unable to (get|verify)|issuer|signature/i)
  const { certificates } = await listed()
  expect(certificates.flatMap(({ mismatches }) => mismatches)).toEqual([
    `the disk of node2 has serial ${stray.serial}, which is not in pki/`,
  ])
  const run = await site.run('up')
  expect(run.code, run.stdout + run.stderr).toBe(0)
  expect(changesOf(run)).toEqual(['node2: install server certificate'])
  await trustedBy('node2')
  await expectHealthy('node2')
  expect(await startTimes(hosts)).toEqual(started)
})

test('rotate-certs replaces a peer certificate of another CA with all others', async () => {
  const [stray, started] = [await strayLeaf(), await startTimes(hosts)]
  await write('node1', 'peer.crt', stray.certificate.pem)
  await write('node1', 'peer.key', stray.key.reveal())
  const run = await site.run('rotate-certs')
  expect(run.code, run.stdout + run.stderr).toBe(0)
  expect((await listed()).certificates.flatMap(({ mismatches }) => mismatches)).toEqual([])
  expect(await startTimes(hosts)).toEqual(started)
})

test('members with keys that do not match reject all clients, and up replaces the keys without a restart', async () => {
  const started = await startTimes(hosts)
  const stray = await strayLeaf()
  for (const name of ['server.key', 'peer.key']) await write('node3', name, stray.key.reveal())
  await expect(shakeHands(labHost('node3').address, 2379)).rejects.toThrow(/alert|ECONNRESET/)
  const run = await site.run('up')
  expect(run.code, run.stdout + run.stderr).toBe(0)
  expect(changesOf(run)).toEqual(['node3: install server certificate, peer certificate'])
  await trustedBy('node3')
  await expectHealthy('node1')
  expect(await startTimes(hosts)).toEqual(started)
})

test('a host whose clock is earlier than its certificate is reported, and nothing is changed', async () => {
  const fake = '/usr/local/sbin/date'
  await hostOutput('node2', `printf '#!/bin/sh\\nexec /bin/date -d "2 days ago" "$@"\\n' >${fake}; chmod 755 ${fake}`)
  onTestFinished(() => hostOutput('node2', `rm ${fake}`).then(() => {}))
  const before = await footprints(hosts)
  for (const command of ['up', 'rotate-certs']) {
    const run = await site.run(command)
    expect(run.code, run.stdout).toBe(1)
    expect(problemText(run)).toMatch(/^node2$[^]*clock/m)
    expectReported('a certificate that is not valid yet', run)
    expect(summaryOf(run).changed).toEqual([])
  }
  expect(await footprints(hosts)).toEqual(before)
})

test('--if-expiring replaces only certificates that expire soon', async () => {
  site.edit({ tls: { leafDays: 10 } })
  expect((await site.run(['rotate-certs', '--only', 'server', '--on', 'node1,node3'])).code).toBe(0)
  site.edit({ tls: {} })
  const [before, started] = [await servedSerials(hosts), await startTimes(hosts)]
  const status = await site.run('status')
  expect(status.stdout).toMatch(/certificate/)
  const run = await runEtcdDeploy(['rotate-certs', site.file, '--if-expiring', '30d'], {
    timeoutMs: 60_000,
    env: site.env,
  })
  expect(run.code, run.stdout + run.stderr).toBe(0)
  expect(run.stdout + run.stderr).toMatch(/node1[^]*install/)
  expect(differing(before, await servedSerials(hosts))).toEqual(['node1 server', 'node3 server'])
  expect(await startTimes(hosts)).toEqual(started)
  const { notAfter } = await shakeHands(labHost('node1').address, 2379)
  expect(notAfter.getTime() - Date.now()).toBeGreaterThan(360 * 86_400_000)
  const again = await runEtcdDeploy(['rotate-certs', site.file, '--if-expiring', '30d'], {
    timeoutMs: 60_000,
    env: site.env,
  })
  expect(again).toMatchObject({ code: 0, stdout: '', stderr: '' })
})

test('new certificates have the names that the inventory has now', async () => {
  site.edit({ tls: { sans: ['etcd.example.com'] } })
  expect((await site.run('rotate-certs')).code).toBe(0)
  expect((await shakeHands(labHost('node2').address, 2379)).dnsNames).toContain('etcd.example.com')
  site.edit({ tls: {} })
  expect((await site.run(['rotate-certs', '--only', 'server'])).code).toBe(0)
  expect((await shakeHands(labHost('node2').address, 2379)).dnsNames).not.toContain('etcd.example.com')
})

test('a member with a damaged key works again without a restart', async () => {
  const started = await startTimes(hosts)
  await hostOutput('node2', 'head -c 100 /etc/etcd/tls/server.key >/tmp/half; cat /tmp/half >/etc/etcd/tls/server.key')
  await expect(shakeHands(labHost('node2').address, 2379)).rejects.toThrow(/alert|ECONNRESET/)
  const run = await site.run('rotate-certs')
  expect(run.code, run.stdout).toBe(0)
  await expectHealthy('node2')
  expect(await startTimes(hosts)).toEqual(started)
  expect(stoppedMembers(run)).toEqual([])
})

test('if a host is down, --ca changes nothing, rotate-certs serves the others and exits with 1, and the next run finishes', async () => {
  const others: NodeName[] = ['node1', 'node2']
  const before = await servedSerials(hosts)
  const revive = await loseHost('node3')
  const unchanged = await footprints(others)
  const newCa = await site.run(['rotate-certs', '--ca'])
  expect(newCa.code, newCa.stdout).toBe(1)
  expect(problemText(newCa)).toMatch(/^node3$/m)
  expect(await footprints(others)).toEqual(unchanged)
  expect((await openSiteStore(site)).authorities).toHaveLength(1)

  const run = await site.run('rotate-certs')
  expect(run.code, run.stdout).toBe(1)
  expect(problemText(run)).toMatch(/not rotated, as they could not be reached: node3/)
  const between = await servedSerials(others)
  expect(differing(before, between)).toEqual(everyLeaf.filter((leaf) => !leaf.startsWith('node3')))
  await revive()
  await expect.poll(() => expectHealthy('node1').then(() => true, () => false), { timeout: 30_000 }).toBe(true) // prettier-ignore
  const rerun = await site.run('rotate-certs')
  expect(rerun.code, rerun.stdout).toBe(0)
  expect(differing(before, await servedSerials(hosts)).toSorted()).toEqual(everyLeaf.toSorted())
  expect(summaryOf(await site.run('up'))).toMatchObject({ changed: [], restarted: [] })
})

interface Listed {
  run: Run
  certificates: {
    use: string
    name: string
    state: string
    pki: { serial: string } | null
    seen: { host: string; where: string; serial: string }[]
    mismatches: string[]
    due: boolean
  }[]
}

async function listed(...options: string[]): Promise<Listed> {
  const run = await site.run(['certs list', ...options])
  return { run, ...(JSON.parse(run.stdout) as Omit<Listed, 'run'>) }
}

/** Returns a certificate of another CA for every name that clients use. */
async function strayLeaf(): Promise<StoredLeaf> {
  const folder = join(site.folder, `stray-${Math.random()}`)
  const notBefore = new Date(Date.now() - 300_000)
  const tls = { key: 'ecdsa-p256', subject: {}, caYears: 1, leafDays: 365 } as const
  const store = await createPki(folder, 'stray', tls, notBefore)
  const names = sansOf(['localhost', '127.0.0.1', ...hosts.map((host) => labHost(host).address)])
  const [leaf] = await store.issue([
    { ...names, kind: 'server', name: 'stray', cn: 'stray', subject: {}, key: 'ecdsa-p256', notBefore, days: 90 },
  ])
  if (leaf === undefined) throw new Error('no certificate was issued')
  return leaf
}

/** Overwrites the file as an editor does, so that it keeps its mode and owner. */
async function write(host: NodeName, name: string, text: string): Promise<void> {
  await hostOutput(host, `cat >${at}/${name}`, text)
}

async function trustedBy(host: NodeName): Promise<void> {
  const { tls } = await loadClients(site)
  await shakeHands(labHost(host).address, 2379, tls)
}

function changesOf(run: Run): string[] {
  return eventsOf(run, 'change-begin').map(({ host, what }) => `${host}: ${what}`)
}
