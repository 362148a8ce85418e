import { readFileSync } from 'node:fs'

import { afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { coded } from '../../facts.ts'
import type { Run } from '../../instruments/run-cli.ts'
import {
  cutPort,
  healPorts,
  hostOutput,
  labHost,
  labReset,
  spareAddress,
  stateFiles,
  type NodeName,
} from '../../lab/lab.ts'
import { footprints } from '../support/footprint.ts'
import { eventsOf, expectProblem, expectReported, problemText, problemsOf } from '../support/run-events.ts'
import { newSite, type Site, type SiteOptions } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']

beforeAll(async () => {
  await labReset(hosts)
})

async function siteFor(options: Partial<SiteOptions> = {}): Promise<Site> {
  const site = await newSite({ nodes: hosts, ...options })
  onTestFinished(() => site.remove())
  return site
}

/** Expects that the command changed nothing on any host. The exit code is 3 if a host of a new cluster is missing. */
async function stopped(run: () => Promise<Run>, code = 1): Promise<Run> {
  const before = await footprints(hosts)
  const ended = await run()
  expect(ended.code, ended.stdout + ended.stderr).toBe(code)
  expect(await footprints(hosts)).toEqual(before)
  expect(eventsOf(ended, 'change-begin')).toEqual([])
  return ended
}

afterEach(async () => {
  await healPorts('node2')
})

test('problems of several hosts are reported together', async () => {
  await hostOutput('node1', 'systemd-run -q --unit squatter systemd-socket-activate -a -l 0.0.0.0:2380 cat')
  onTestFinished(async () => void (await hostOutput('node1', 'systemctl stop squatter')))
  await hostOutput('node2', 'touch /var/lib/etcd')
  onTestFinished(async () => void (await hostOutput('node2', 'rm /var/lib/etcd')))
  const site = await siteFor()
  site.edit({
    nodes: { ...site.inventory.nodes, node3: { address: labHost('node3').address, ssh: { user: 'nobody' } } },
  })
  const run = await stopped(() => site.run('up'), 3)
  expectReported('problems of several hosts', run)
  const byHost = Object.groupBy(problemsOf(run), ({ host = '' }) => host)
  expect(byHost['node1']).toMatchObject([coded('port-in-use', 'peer', 2380)])
  expect(byHost['node2']?.map(({ message }) => message)).toContain('/var/lib/etcd is not a directory')
  expect(byHost['node3']).toHaveLength(1)
  expect(byHost['node3']?.[0]?.message).toMatch(/nobody/)
})

describe('files and programs of others', () => {
  test('reports another etcd that uses the port, under another unit name', async () => {
    // Preflight recognizes the program by its name, so this one need not be etcd.
    await hostOutput('node1', 'mkdir -p /srv/hand-made; cp /usr/bin/systemd-socket-activate /srv/hand-made/etcd')
    await hostOutput('node1', 'systemd-run -q --unit my-etcd /srv/hand-made/etcd -a -l 0.0.0.0:2379 cat')
    onTestFinished(async () => void (await hostOutput('node1', 'systemctl stop my-etcd; rm -r /srv/hand-made')))
    const site = await siteFor()
    const run = await stopped(() => site.run('up'), 3)
    expect(problemsOf(run)).toMatchObject([
      { ...coded('foreign-etcd', 'my-etcd.service', 'client', 2379), host: 'node1' },
    ])
    expect(problemText(run)).toMatch(/etcd-deploy adopt/)
    expectReported('another etcd on the host', run)
  })

  test('reports binaries and settings that already exist', async () => {
    await hostOutput('node2', 'mkdir -p /opt/etcd/bin /etc/etcd; touch /opt/etcd/bin/etcd /etc/etcd/etcd.conf.yml')
    onTestFinished(async () => void (await hostOutput('node2', 'rm -r /opt/etcd /etc/etcd')))
    const site = await siteFor()
    const run = await stopped(() => site.run('up'), 3)
    expect(problemsOf(run)).toMatchObject([
      { ...coded('foreign-file', '/opt/etcd/bin/etcd'), host: 'node2' },
      { ...coded('foreign-file', '/etc/etcd/etcd.conf.yml'), host: 'node2' },
    ])
    expectReported('existing files of another program', run)
  })
})

test('reports a data disk that is not mounted', async () => {
  await hostOutput('node3', 'echo "/dev/vdb /var/lib/etcd ext4 defaults 0 2" >>/etc/fstab')
  onTestFinished(async () => void (await hostOutput('node3', "sed -i '/vdb/d' /etc/fstab")))
  const site = await siteFor()
  const run = await stopped(() => site.run('up'), 3)
  expect(problemsOf(run)).toMatchObject([{ host: 'node3' }])
  expect(problemsOf(run)[0]?.next?.[0]).toMatch(/\/var\/lib\/etcd is in \/etc\/fstab but not mounted/)
  expectReported('a data disk that is not mounted', run)
})

test('reports an unreachable host with the address that was tried', async () => {
  const site = await siteFor()
  const ssh = { host: spareAddress(199), timeouts: { connect: '2s' } }
  site.edit({ nodes: { ...site.inventory.nodes, node3: { address: labHost('node3').address, ssh } } })
  const run = await stopped(() => site.run('up'), 3)
  expect(problemsOf(run)).toMatchObject([{ host: 'node3' }])
  expect(problemsOf(run)[0]?.tried).toContain(spareAddress(199))
  expectReported('a host that does not answer', run)
})

test('reports a blocked peer port within seconds, before anything is changed', async () => {
  await cutPort('node2', 2380, 'in')
  const site = await siteFor()
  const run = await stopped(() => site.run('up'))
  expect(run.seconds).toBeLessThan(10)
  expectProblem(run, coded('peer-port-blocked', 'node1', 'node2'))
  expectProblem(run, coded('peer-port-blocked', 'node3', 'node2'))
  expect(problemText(run)).toMatch(/open TCP port 2380 on node2/)
  expectReported('a blocked peer port', run)
  // The message names the command that opens the port, but etcd-deploy does not change the firewall.
  expect(problemText(run)).toMatch(/iptables -I INPUT -p tcp -m multiport --dports 2379,2380 -j ACCEPT/)
  expect(await hostOutput('node2', 'iptables -S INPUT')).not.toContain('multiport')
})

test('a peer port that a firewall rejects, as firewalld does, does not count as free', async () => {
  const rule = 'INPUT ! -i lo -p tcp --dport 2380 -j REJECT --reject-with icmp-admin-prohibited'
  onTestFinished(async () => void (await hostOutput('node2', `iptables -w -D ${rule}`)))
  await hostOutput('node2', `iptables -w -I ${rule}`)
  const site = await siteFor()
  const run = await stopped(() => site.run('up'))
  expectProblem(run, coded('peer-port-blocked', 'node1', 'node2', 'rejects'))
  expectReported('a peer port that a firewall rejects', run)
})

test('reports an address that the host does not have', async () => {
  const site = await siteFor()
  const ssh = { host: labHost('node3').address }
  site.edit({ nodes: { ...site.inventory.nodes, node3: { address: spareAddress(77), ssh } } })
  const run = await stopped(() => site.run('up'))
  expectProblem(run, coded('address-missing', spareAddress(77)))
  expectReported('an address that the host does not have', run)
})

test('reports a password that sudo rejects', async () => {
  const site = await siteFor({ user: 'ops' })
  site.edit({ ssh: { ...site.inventory.ssh, sudo: { password: { env: 'WRONG' } } } })
  const run = await stopped(() => site.run('up', { env: { WRONG: 'not-the-password' } }), 3)
  expect(problemsOf(run)).toHaveLength(3)
  const refused = problemsOf(run).filter(({ message: text }) => text.endsWith('because it was refused'))
  expect(refused).toHaveLength(1)
  expect(run.stdout + run.stderr).not.toContain('not-the-password')
  expectReported('a wrong sudo password', run)
})

test('prints a host key that known_hosts lacks, and refuses it without a terminal', async () => {
  const site = await siteFor()
  site.edit({ ssh: { ...site.inventory.ssh, knownHosts: '/dev/null' } })
  const run = await stopped(() => site.run('up'), 3)
  expect(problemText(run)).toMatch(/SHA256:/)
  expect(problemText(run)).toMatch(/--accept-new-host-keys/)
  expectReported('an unknown host key', run)
})

test('a user whose sudo asks for a password can form a cluster, even if an etcd with other ports runs on the host', async () => {
  await hostOutput('node1', 'systemd-run -q --unit other-etcd systemd-socket-activate -a -l 0.0.0.0:12380 cat')
  const site = await siteFor({ nodes: ['node1'], user: 'ops' })
  const run = await site.run('up')
  expect(run.code, run.stdout).toBe(0)
  expect(await hostOutput('node1', 'etcdctl endpoint health 2>&1')).toMatch(/is healthy/)
  const password = readFileSync(stateFiles.opsPassword, 'utf8').trim()
  expect(run.stdout + run.stderr).not.toContain(password)
})

test('of two controllers that start at the same time one forms the cluster, and virtual addresses that move later cause no changes', async () => {
  const nodes: NodeName[] = ['node2', 'node3']
  const sites = [await siteFor({ nodes }), await siteFor({ nodes })] as const
  const runs = await Promise.all(sites.map((site) => site.run('up')))
  expect(new Set(runs.map(({ code }) => code)), runs.map(({ stdout }) => stdout).join()).toEqual(new Set([0, 3]))
  const winner = sites[runs[0]?.code === 0 ? 0 : 1]
  const vips = [`${spareAddress(200)}/32`, `${spareAddress(201)}/24`]
  onTestFinished(async () => {
    for (const vip of vips) await hostOutput('node3', `ip addr del ${vip} dev eth0 2>/dev/null || :`)
  })
  for (const vip of vips) await hostOutput('node3', `ip addr add ${vip} dev eth0`)
  const again = await winner.run('up')
  expect(again.code).toBe(0)
  expect(eventsOf(again, 'task-begin')).toEqual([])
  expect(eventsOf(again, 'change-begin')).toEqual([])
})
