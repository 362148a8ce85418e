import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { writeFiles } from '../../found/on-hosts.ts'
import { hostOutput, labHost, spareAddress, type NodeName } from '../../lab/lab.ts'
import { expectDone, notesOf, problemText } from '../support/run-events.ts'
import { siteOf, type UnmanagedSite } from './found-site.ts'
import { prepareHosts, runUnit } from './hand-made.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const inVpn = (host: NodeName): string => spareAddress(60 + hosts.indexOf(host))
const peerUrl = (host: NodeName): string => `http://${inVpn(host)}:2380`
const yes = ['--yes', '--no-snapshot']

describe('members that share /data with another service, and whose peers use a VPN', { timeout: 200_000 }, () => {
  let site: UnmanagedSite

  beforeAll(async () => {
    await prepareHosts(hosts)
    await Promise.all(hosts.map(setUp))
    site = siteOf({ endpoints: [] }, hosts)
  }, 200_000)

  afterAll(() => site.remove())

  test('adopt keeps the given addresses, and lists the changes and the obstacle of the conversion', async () => {
    const { run, answer } = await site.look(labHost('node2').address, labHost('node3').address)
    const { members, differences, obstacles } = answer ?? expect.fail(run.stdout + run.stderr)
    expect(members.map(({ host }) => host)).toEqual(hosts.map((host) => labHost(host).address))
    expect(
      differences.flatMap(({ member, subject, after }) => (member === 'node1' ? `${subject}: ${after}` : [])),
    ).toEqual([
      'account: etcd-main:etcd-main',
      'KillMode= of the unit: not set',
      'other variables: not set',
      'owner and mode of /data: etcd-main:root 755',
      'owner and mode of /data/member: etcd-main:etcd-main 700',
    ])
    expect(obstacles.map(({ member, message }) => `${member}: ${message}`)).toEqual([
      expect.stringContaining('node3: /data is a symbolic link'),
    ])
    const refused = await site.run('adopt --convert --yes')
    expect(problemText(refused)).toContain('/data is a symbolic link')
    expect(notesOf(refused)).not.toContain('snapshot')
    await hostOutput('node3', obstacles[0]?.next.split('as root on node3: ')[1] ?? 'false')
  })

  test('a member that returns gets its directory back', async () => {
    const access = () => hostOutput('node2', 'stat -c "%U:%G %a" /data /data/*')
    const before = await access()
    await expectDone(site.run('adopt --convert --on node2', ...yes))
    await expectDone(site.run('adopt --revert node2 --yes'))
    expect(await access()).toBe(before)
  })

  test('a converted member waits for the address of the VPN', async () => {
    await expectDone(site.run('adopt --convert', ...yes))
    await expectDone(site.run('plan --detailed-exitcode'))
    await hostOutput('node1', 'systemctl stop etcd-main vpn && systemctl start etcd-main')
    expect(await hostOutput('node1', 'systemctl show etcd-main -p NRestarts')).toBe('NRestarts=0\n')
  })

  test('no write of the other service fails, also in a replacement, a restore and down', async () => {
    await expectDone(site.run('member replace node1', ...yes))
    await expectDone(site.run('snapshot save now.db'))
    await expectDone(site.run('snapshot restore now.db --replace', ...yes))
    await expectDone(site.run('down --yes'))
    for (const host of hosts) await hostOutput(host, 'runuser -u app -- touch /data/app/log')
    // The advice for node3 has replaced its /data, which the service may have noticed.
    for (const host of hosts.slice(0, 2)) await hostOutput(host, 'systemctl is-active app')
  })
})

async function setUp(host: NodeName): Promise<void> {
  const data =
    host === 'node3'
      ? 'install -d /disk && ln -s /disk /data'
      : `install -d -o ${host === 'node2' ? 'app' : 'root'} /data`
  await hostOutput(host, `useradd --system app && ${data} && install -d -o app /data/app`)
  await runUnit(host, 'app', {
    service: "User=app\nExecStart=/bin/sh -c 'while echo >>/data/app/log; do sleep 0.5; done'",
  })
  const ip = (action: string): string => `/bin/sh -c 'sleep 1; ip addr ${action} ${inVpn(host)}/32 dev eth0'`
  await runUnit(host, 'vpn', {
    service: `Type=oneshot\nRemainAfterExit=yes\nExecStart=${ip('add')}\nExecStop=${ip('del')}`,
  })
  await writeFiles(host, {
    '/etc/systemd/system/etcd.service.d/vpn.conf': '[Unit]\nWants=vpn.service\nAfter=vpn.service',
  })
  const flags = [
    `--name ${host} --data-dir /data --auto-tls --initial-cluster ${hosts.map((each) => `${each}=${peerUrl(each)}`).join(',')}`,
    `--listen-peer-urls ${peerUrl(host)} --initial-advertise-peer-urls ${peerUrl(host)}`,
    `--listen-client-urls http://${inVpn(host)}:2379,http://127.0.0.1:2379 --advertise-client-urls http://${inVpn(host)}:2379`,
  ]
  await runUnit(host, 'etcd', {
    service: `Type=notify\nKillMode=process\nEnvironment=TZ=UTC\nExecStart=/usr/local/bin/etcd ${flags.join(' ')}`,
  })
}
