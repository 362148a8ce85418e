import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { coded } from '../../facts.ts'
import { hostOutput, labHost, onHost, type NodeName } from '../../lab/lab.ts'
import { expectHealthy } from '../support/cluster.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventsOf, expectDone, expectProblem, problemText, stoppedMembers, summaryOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

beforeAll(async () => {
  site = await newCluster(hosts)
})

afterAll(() => site.remove())

describe('hosts with configuration from other sources', () => {
  test('no command restarts a member with a forgotten recovery drop-in', async () => {
    const folder = '/etc/systemd/system/etcd.service.d'
    await hostOutput(
      'node3',
      `mkdir ${folder}; printf '[Service]\\nEnvironment=ETCD_FORCE_NEW_CLUSTER=true\\n' >${folder}/recovery.conf; systemctl daemon-reload`,
    )
    const before = await processes()
    for (const command of ['plan', 'up', 'restart']) {
      const run = await site.run(command === 'plan' ? command : [command, '--yes'])
      expect(run.code, run.stdout).toBe(3)
      expect(run.stdout).toContain(`${folder}/recovery.conf sets ETCD_FORCE_NEW_CLUSTER=true`)
    }
    expect(await processes()).toEqual(before)
    // The file is deleted, but systemd has not reloaded its units.
    await hostOutput('node3', `rm -r ${folder}`)
    const { code, stdout } = await site.run(['restart', '--on', 'node3', '--yes'])
    expect(code, stdout).toBe(0)
    expect((await hostOutput('node3', 'etcdctl member list')).trim().split('\n')).toHaveLength(3)
  })

  test('a removed package can be purged without the data', async () => {
    await hostOutput(
      'node2',
      `mkdir -p /tmp/p/DEBIAN; cd /tmp
      printf 'Package: etcd-server\\nVersion: 1\\nArchitecture: all\\nMaintainer: x <x@example.com>\\nDescription: x\\n' >p/DEBIAN/control
      printf '#!/bin/sh\\n[ "$1" != purge ] || rm -rf /var/lib/etcd\\n' >p/DEBIAN/postrm; chmod 755 p/DEBIAN/postrm
      dpkg-deb --build p p.deb >/dev/null; dpkg -i p.deb >/dev/null; dpkg -r etcd-server >/dev/null`,
    )
    const advice = 'rm /var/lib/dpkg/info/etcd-server.postrm && dpkg --purge etcd-server'
    expect((await site.run('plan')).stdout).toContain(advice)
    await hostOutput('node2', advice)
    expect((await site.run('plan')).stdout).not.toContain('etcd-server')
    expect((await onHost('node2', 'test -d /var/lib/etcd/member')).code).toBe(0)
    await expectHealthy('node2')
  })
})

describe('a newer etcd-deploy with a changed unit', () => {
  beforeAll(async () => {
    // The first release installed another unit, and did not record which version wrote the files.
    await onAll(
      "sed -i '/^Environment=/d; /^UnsetEnvironment=/d' /etc/systemd/system/etcd.service; " +
        "sed -i '/^UNIT_CHECKSUM=/d; /^# Written by/d' /etc/etcd/etcd.env; " +
        'systemctl daemon-reload; systemctl restart etcd',
    )
  })

  test('up installs the unit without a restart, and plan and status name the members that still use the previous one', async () => {
    const before = await processes()
    const up = await site.run('up')
    expect(up.code, up.stdout).toBe(0)
    expect(summaryOf(up)).toMatchObject({ changed: expect.arrayContaining(hosts), restarted: [] })
    expect(await processes()).toEqual(before)
    expect(await onAll('grep -c ^UnsetEnvironment= /etc/systemd/system/etcd.service')).toEqual(['1', '1', '1'])

    const plan = await site.run('plan --detailed-exitcode')
    expect(plan.code, plan.stdout).toBe(0)
    expect(eventsOf(plan, 'warning')).toMatchObject([{ host: hosts.join(', '), code: 'restart-pending' }])
    const status = await site.run('status')
    expect(status.code, status.stdout).toBe(0)
    expect(status.stdout).toContain('previous unit')
    expect(summaryOf(await site.run('up')).changed).toEqual([])
  })

  test('a change of service.dropIn restarts the members, which then use the installed unit', async () => {
    site.edit({ service: { dropIn: ['CPUWeight=500'] } })
    expect(stoppedMembers(await site.run('up')).toSorted()).toEqual(hosts)
    expect(eventsOf(await site.run('plan'), 'warning')).toEqual([])
  })

  test('the name of an earlier writer alone is no drift', async () => {
    await onAll("sed -i 's/^# Written by .*/# Written by etcd-deploy 1.2.0, revision 7./' /etc/etcd/etcd.env")
    for (const command of ['status', 'maintain', 'plan --detailed-exitcode']) await expectDone(site.run(command))
  })

  test('up refuses a required unit that a host lacks, but accepts an instance of a template', async () => {
    site.edit({ service: { dropIn: ['Requires=vpn.service getty@tty9.service', 'Requires='] } })
    const refused = await site.run('up')
    expect(refused.code, refused.stdout).toBe(3)
    expectProblem(refused, { ...coded('required-unit-missing', 'vpn.service'), answered: 'LoadState=not-found' })
    expect(problemText(refused)).not.toContain('getty')
    expect(await onAll('grep -c vpn /etc/systemd/system/etcd.service || :')).toEqual(['0', '0', '0'])
    await expectDone(site.run('rotate-certs'))
    site.edit({ service: { dropIn: ['CPUWeight=500'] } })
  })

  test('an older etcd-deploy asks before it replaces files of a newer one', async () => {
    await hostOutput(
      'node2',
      "sed -i 's/^# Written by .*/# Written by etcd-deploy 9.1.0, revision 999./' /etc/etcd/etcd.env",
    )
    const refused = await site.run('up')
    expect(refused.code, refused.stdout).toBe(3)
    expect(problemText(refused)).toMatch(/node2: .* 9\.1\.0 \(revision 999\); this is \d+\.\d+\.\d+[^]*--yes/)
    expect(await hostOutput('node2', 'grep -c 9.1.0 /etc/etcd/etcd.env')).toBe('1\n')
    // A timer still renews certificates.
    await expectDone(site.run('rotate-certs'))
    await expectDone(site.run('up --yes'))
    await expectDone(site.run('up'))
  })
})

describe('hosts with another way to the network', () => {
  test('members and etcdctl do not use a proxy that is set for all services', { timeout: 180_000 }, async () => {
    // Nothing listens at the address of this proxy, so a member that used it would not reach its peers.
    const proxy = `http://${labHost('node1').address}:3128`
    const variables = `HTTP_PROXY=${proxy} HTTPS_PROXY=${proxy} https_proxy=${proxy}`
    const files = {
      '/etc/systemd/system.conf.d/proxy.conf': `[Manager]\nDefaultEnvironment=${variables}\n`,
      '/etc/systemd/system/service.d/proxy.conf': `[Service]\nEnvironment=${variables}\n`,
    }
    const write = Object.entries(files).map(
      ([path, text]) => `mkdir -p "$(dirname ${path})"; printf '%s' '${text}' >${path}`,
    )
    await Promise.all(hosts.map((host) => hostOutput(host, `${write.join('; ')}; systemctl daemon-reexec`)))
    await expectDone(site.run('restart'))

    const environment = `tr '\\0' '\\n' <"/proc/$(systemctl show etcd -p MainPID --value)/environ"`
    for (const host of hosts) expect(await hostOutput(host, `${environment} | grep -i _proxy || :`)).toBe('')
    await expectHealthy('node1')
    await hostOutput('node2', `export ${variables}; timeout 20 etcdctl endpoint health --cluster`)
    const status = await site.run('status')
    expect(status.code, status.stdout).toBe(0)
  })

  test('a restart fails if the member cannot connect to its peers, and the next restart begins with that member', async () => {
    const { address } = labHost('node1')
    const [network, second] = [address.replace(/\d+$/, '0'), address.replace(/(\d+)$/, '1$1')]
    await hostOutput(
      'node1',
      `ip addr add ${second}/24 dev eth0; ip route replace ${network}/24 dev eth0 src ${second}`,
    )
    const first = await site.run(['restart', '--on', 'node1', '--yes'])
    expect(first.code, first.stdout).toBe(1)
    expectProblem(first, coded('member-cannot-dial', 'node2, node3', second))
    // Otherwise each attempt would disconnect one more member.
    expect(summaryOf(await site.run(['restart', '--yes'])).restarted).toEqual(['node1'])
    await expectHealthy('node1')
  })
})

function processes(): Promise<string[]> {
  return onAll('systemctl show etcd -p MainPID')
}

async function onAll(command: string): Promise<string[]> {
  const outputs = await Promise.all(hosts.map((host) => hostOutput(host, command)))
  return outputs.map((output) => output.trim())
}
