import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { readCertificates } from '#pki/certificate.ts'
import { coded } from '../../facts.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset, spareAddress, type NodeName } from '../../lab/lab.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { footprints } from '../support/footprint.ts'
import { holdLock } from '../support/hold-lock.ts'
import { expectDone, expectProblem, expectReported, problemText, problemsOf } from '../support/run-events.ts'
import { copyFolder, newSite, type Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const spare: NodeName = 'node4'
let site: Site
/** A copy of `pki/` from before more certificates were issued. */
let olderPki: string

beforeAll(async () => {
  await labReset([...hosts, spare])
  site = await newSite({ nodes: hosts })
  await expectDone(site.run('up'))
  olderPki = join(site.folder, 'older-pki')
  mkdirSync(olderPki, { mode: 0o700 })
  copyFolder(site.pki, olderPki)
  site.edit({ tls: { sans: ['etcd.example.com'] } })
  await expectDone(site.run('up'))
})

afterAll(() => site.remove())

/** Expects exit code 3 and unchanged hosts. */
async function refused(run: () => Promise<Run>, on: readonly NodeName[] = hosts): Promise<Run> {
  const before = await footprints(on)
  const ended = await run()
  expect(ended.code, ended.stdout + ended.stderr).toBe(3)
  expect(await footprints(on)).toEqual(before)
  return ended
}

async function copyOfSite(): Promise<Site> {
  const copy = await newSite({ nodes: hosts, from: site })
  onTestFinished(() => copy.remove())
  copy.edit(site.inventory)
  return copy
}

async function siteOnSpare(): Promise<Site> {
  const other = await newSite({ nodes: [spare] })
  onTestFinished(async () => {
    other.remove()
    await labReset([spare])
  })
  return other
}

function replacePki(of: Site, by: string): void {
  rmSync(of.pki, { recursive: true })
  mkdirSync(of.pki, { mode: 0o700 })
  copyFolder(by, of.pki)
}

describe('certificates', () => {
  test('a second controller without pki/ gets the fingerprint of the CA that it needs, and no new CA is created', async () => {
    const laptop = await copyOfSite()
    rmSync(laptop.pki, { recursive: true })
    const run = await refused(() => laptop.run('up'))
    const [ca] = readCertificates(await hostOutput('node1', 'cat /etc/etcd/tls/peer-ca.crt'))
    expect(ca?.fingerprint).toMatch(/^([0-9A-F]{2}:){31}/)
    expect(problemText(run)).toContain(ca?.fingerprint)
    expect(problemsOf(run).map(({ host }) => host)).toEqual(hosts)
    expect(existsSync(laptop.pki)).toBe(false)
    expectReported('no pki/ on the controller', run)
  })

  test('an older copy of pki/ is refused', async () => {
    const laptop = await copyOfSite()
    replacePki(laptop, olderPki)
    const run = await refused(() => laptop.run('up'))
    expectProblem(run, coded('pki-outdated'))
    expectReported('an older copy of pki/', run)
  })

  test('the pki/ of another cluster is refused', async () => {
    const other = await siteOnSpare()
    await expectDone(other.run('up'))
    const laptop = await copyOfSite()
    replacePki(laptop, other.pki)
    const run = await refused(() => laptop.run('up'))
    expectProblem(run, coded('pki-of-another'))
    expectReported('pki/ of another cluster', run)
  })
})

describe('data', () => {
  const archivedData = 'systemctl stop etcd; mv /var/lib/etcd/member /var/lib/etcd.kept'
  const putBack = async (...names: NodeName[]): Promise<void> => {
    const start = 'mv /var/lib/etcd.kept /var/lib/etcd/member; systemctl start --no-block etcd'
    await Promise.all(names.map((host) => hostOutput(host, start)))
    await hostOutput('node1', 'timeout 30 sh -c "until etcdctl endpoint health --cluster; do sleep 0.2; done"')
  }

  test('a member whose data is gone is not started', async () => {
    await hostOutput('node3', archivedData)
    onTestFinished(() => putBack('node3'))
    const run = await refused(() => site.run('up'))
    expect(problemText(run)).toMatch(/etcd-deploy member replace node3/)
    expect(problemsOf(run).map(({ host }) => host)).toEqual(['node3'])
    expectReported('a member without its data', run)
    await hostOutput('node3', 'echo "/dev/vdb /var/lib/etcd ext4 defaults 0 2" >>/etc/fstab')
    const unmounted = problemsOf(await refused(() => site.run('up')))[0]
    expect(unmounted?.next?.[0]).toMatch(/\/var\/lib\/etcd is in \/etc\/fstab but not mounted/)
    await hostOutput('node3', "sed -i '/vdb/d' /etc/fstab")
  })

  test('if all data of a cluster is gone, up forms no new cluster, because hosts and pki/ have a record of the old one', async () => {
    await Promise.all(hosts.map((host) => hostOutput(host, archivedData)))
    onTestFinished(() => putBack(...hosts))
    const run = await refused(() => site.run('up'))
    expect(problemsOf(run).map(({ host }) => host)).toEqual(hosts)
    expectReported('a cluster without any data', run)
    const forget = 'mv /var/lib/etcd-deploy /var/lib/kept-state'
    const remember = 'rm -rf /var/lib/etcd-deploy; mv /var/lib/kept-state /var/lib/etcd-deploy'
    await Promise.all(hosts.map((host) => hostOutput(host, forget)))
    onTestFinished(async () => void (await Promise.all(hosts.map((host) => hostOutput(host, remember)))))
    // Only pki/ still has a record of the cluster.
    expectProblem(await refused(() => site.run('up')), coded('data-missing'))
  })

  test('data that etcd-deploy did not create is not touched', async () => {
    await hostOutput(spare, 'mkdir -p /var/lib/etcd/member/snap /var/lib/etcd/member/wal')
    const other = await siteOnSpare()
    const run = await refused(() => other.run('up'), [spare])
    expect(problemText(run)).toMatch(/\/var\/lib\/etcd holds the data of a member that etcd-deploy did not create/)
    expectReported('data that etcd-deploy did not create', run)
    await hostOutput(spare, 'rm -rf /var/lib/etcd; mkdir /var/lib/etcd; echo photos >/var/lib/etcd/holiday.jpg')
    const photos = await refused(() => other.run('up'), [spare])
    expectProblem(photos, { code: 'data-directory-used', answered: 'holiday.jpg' })
    expectReported('other files in the data directory', photos)
  })

  test('a unit that etcd-deploy did not create is not touched', async () => {
    await hostOutput(spare, 'printf "[Service]\\nExecStart=/bin/true\\n" >/etc/systemd/system/etcd.service')
    const other = await siteOnSpare()
    const run = await refused(() => other.run('up'), [spare])
    expect(problemText(run)).toMatch(/was not created by etcd-deploy/)
    expectReported('an existing unit that etcd-deploy did not create', run)
  })

  test('a host of another cluster is refused, and down of this cluster does not stop its member', async () => {
    const other = await newSite({ nodes: ['node1'], cluster: 'other' })
    onTestFinished(() => other.remove())
    const run = await refused(() => other.run('up'))
    expect(problemText(run)).toMatch(/belongs to cluster test/)
    expectReported('a host of another cluster', run)
    expect(problemText(await refused(() => other.run(['down', '--yes'])))).toMatch(/belongs to cluster test/)
  })
})

describe('edits of the inventory that need another command than up', () => {
  test('another version needs upgrade', async () => {
    const copy = await copyOfSite()
    copy.edit({ version: labRelease['3.7'] })
    const run = await refused(() => copy.run('up'))
    expectProblem(run, coded('version-differs', site.inventory.version, labRelease['3.7']))
    expectReported('another version in the inventory', run)
  })

  test('another address needs change-ip, and the message has the complete command', async () => {
    const moved = spareAddress(113)
    await hostOutput('node3', `ip addr add ${moved}/24 dev eth0`)
    onTestFinished(async () => void (await hostOutput('node3', `ip addr del ${moved}/24 dev eth0`)))
    const copy = await copyOfSite()
    const ssh = { host: labHost('node3').address }
    copy.edit({ nodes: { ...copy.inventory.nodes, node3: { address: moved, ssh } } })
    const run = await refused(() => copy.run('up'))
    expect(problemsOf(run).flatMap(({ next = [] }) => next)).toContain(
      `etcd-deploy change-ip node3 ${moved} -i ${copy.file}`,
    )
    expectReported('another address in the inventory', run)
  })

  test('an additional node needs member add', async () => {
    const copy = await copyOfSite()
    copy.edit({ nodes: { ...copy.inventory.nodes, [spare]: { address: labHost(spare).address } } })
    const run = await refused(() => copy.run('up'), [...hosts, spare])
    expect(problemsOf(run).map(({ next }) => next?.[0])).toEqual([`etcd-deploy member add ${spare} -i ${copy.file}`])
    expectReported('an additional node in the inventory', run)
  })

  test('a missing node needs member remove', async () => {
    const copy = await copyOfSite()
    const { node3: _, ...nodes } = copy.inventory.nodes
    copy.edit({ nodes })
    const run = await refused(() => copy.run('up'))
    // An outdated inventory is more likely than a member that should be removed.
    expect(problemsOf(run).flatMap(({ next = [] }) => next)).toEqual([
      expect.stringMatching(/^add it to nodes in .*: node3: \{ address: /),
      expect.stringContaining('etcd-deploy member remove node3'),
    ])
    expectReported('a missing node in the inventory', run)
  })
})

describe('other runs', () => {
  const record = JSON.stringify({
    name: 'rotate-certs --ca',
    args: {},
    finish: 'etcd-deploy rotate-certs --ca',
    since: '2026-11-20T10:00:00Z',
    controller: 'ana@laptop',
  })

  test('an unfinished operation on a host is reported with the command that finishes it', async () => {
    await hostOutput('node2', 'cat >/var/lib/etcd-deploy/etcd/operation.json', record)
    const run = await refused(() => site.run('up'))
    expect(problemText(run)).toMatch(/finish it: etcd-deploy rotate-certs --ca/)
    expect(problemText(run)).toMatch(/ana@laptop/)
    expectReported('an unfinished operation', run)
    await hostOutput('node2', 'rm /var/lib/etcd-deploy/etcd/operation.json')
  })

  test('an unfinished operation beside the inventory is reported even if the hosts have no record of it', async () => {
    const copy = await copyOfSite()
    mkdirSync(join(copy.folder, '.etcd-deploy'))
    writeFileSync(join(copy.folder, '.etcd-deploy', 'test.operation.json'), record)
    for (const command of ['up', 'restart', 'plan'])
      expect(problemText(await refused(() => copy.run(command))), command).toMatch(/finish it: /)
  })

  test('the holder of the lock is named, with the time of its start', async () => {
    const holder = 'ana@laptop, etcd-deploy up, since 2026-11-21T12:00:00.000Z'
    await holdLock('node2', holder, onTestFinished)
    const copy = await copyOfSite()
    copy.edit({ settings: { 'heartbeat-interval': '150ms' } })
    const run = await refused(() => copy.run('up'))
    expect(problemsOf(run)).toMatchObject([{ host: 'node2', answered: `held by ${holder}` }])
    expectReported('another active controller', run)
    // Commands that only read need no lock.
    await expectDone(site.run('up'))
  })
})
