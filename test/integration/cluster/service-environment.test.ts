import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { hostOutput, labHost, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { clientsOf, expectHealthy } from '../support/cluster.ts'
import { newSite, type Site } from '../support/site.ts'
import { summaryOf, problemText } from '../support/run-events.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

describe('hosts with configuration from other sources', () => {
  beforeAll(async () => {
    await labReset(hosts)
    site = await newSite({ nodes: hosts })
    const { code, stdout } = await site.run('up')
    expect(code, stdout).toBe(0)
  })

  afterAll(() => site.remove())

  test('no command restarts a member with a forgotten recovery drop-in', async () => {
    const folder = '/etc/systemd/system/etcd.service.d'
    await hostOutput(
      'node3',
      `mkdir ${folder}; printf '[Service]\\nEnvironment=ETCD_FORCE_NEW_CLUSTER=true\\n' >${folder}/recovery.conf; systemctl daemon-reload`,
    )
    const recorder = await startRecorder(await clientsOf(site))
    for (const command of ['plan', 'up', 'restart']) {
      const run = await site.run(command === 'plan' ? command : [command, '--yes'])
      expect(run.code, run.stdout).toBe(3)
      expect(run.stdout).toContain(`${folder}/recovery.conf sets ETCD_FORCE_NEW_CLUSTER=true`)
    }
    expectUnharmed(await recorder.stop())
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

  test('a restart fails if the member cannot connect to its peers, and the next restart begins with that member', async () => {
    const { address } = labHost('node1')
    const [network, second] = [address.replace(/\d+$/, '0'), address.replace(/(\d+)$/, '1$1')]
    await hostOutput(
      'node1',
      `ip addr add ${second}/24 dev eth0; ip route replace ${network}/24 dev eth0 src ${second}`,
    )
    const first = await site.run(['restart', '--on', 'node1', '--yes'])
    expect(first.code, first.stdout).toBe(1)
    expect(problemText(first)).toContain(
      `cannot connect to node2, node3: it connects from ${second}, which is not in its certificate`,
    )
    // Otherwise each attempt would disconnect one more member.
    expect(summaryOf(await site.run(['restart', '--yes'])).restarted).toEqual(['node1'])
    await expectHealthy('node1')
  })
})
