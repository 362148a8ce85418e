import { beforeAll, expect, test } from 'vitest'

import { kubeadmProgram } from '../../found/kubeadm-program.ts'
import { hostOutput, onHost } from '../../lab/lab.ts'
import { expectDone, problemText } from '../support/run-events.ts'
import { cases, isReleaseRun } from '../support/tier.ts'
import type { UnmanagedSite } from './found-site.ts'
import type { Hosts } from './journey.ts'
import { testAdoptions, type Adoption } from './side-by-side.ts'

if (isReleaseRun) beforeAll(async () => void (await kubeadmProgram()), 1_800_000)

// Clusters that a package or a tool has set up, and what that tool can still do to them.
testAdoptions([
  { kind: 'kubespray', members: 1, isReverted: true, later: afterKubespray },
  { kind: 'debian', members: 1, isReverted: true, later: afterDebian },
  { kind: 'kubespray-events', members: 1, flags: ['--port', '2383', '--cluster', 'events'] },
  // All members have the same name.
  { kind: 'rpm', members: 2, isReverted: true },
  { kind: 'etcdadm', members: 2, isShortLived: true, later: afterEtcdadm },
  ...cases<Adoption>([], [{ kind: 'kubeadm', members: 3, isShortLived: true, later: afterKubeadm }]),
])

function afterDebian(site: () => UnmanagedSite, [host]: Hosts): void {
  const apt = (command: string) => site().found.later?.[`apt ${command}`]?.(host)

  test('apt refuses to purge the package', async () => {
    expect(await apt('purge')).toMatch(/Held packages were changed/)
    await expectDone(site().run('status'))
  })

  test('an upgrade leaves out the package, and would not touch the member', async () => {
    const member = 'systemctl show etcd-main -p MainPID'
    const before = await hostOutput(host, member)
    expect(await apt('upgrade')).toMatch(/kept back:\s+etcd-server/)
    await hostOutput(host, 'apt-mark unhold etcd-server')
    expect(await apt('upgrade')).toMatch(/Setting up etcd-server/)
    expect(await hostOutput(host, member)).toBe(before)
    expect((await onHost(host, 'systemctl is-active etcd')).stdout).toBe('inactive\n')
  })

  test('without the hold, a purge deletes the data', async () => {
    await apt('purge')
    await expectDataGone(site())
  })
}

function afterKubespray(site: () => UnmanagedSite, [host]: Hosts): void {
  test('a later run of kubespray starts its unit again, which cannot use the data beside the member', async () => {
    await site().found.later?.['kubespray run']?.(host)
    expect((await onHost(host, 'systemctl is-active etcd')).stdout).not.toBe('active\n')
    await expectDone(site().run('status'))
  })
}

function afterEtcdadm(site: () => UnmanagedSite): void {
  test('its random token does not become the name of the cluster', () => {
    expect(site().inventory()).toContain("cluster: 'main'")
  })

  test.each([['--convert'], ['--revert', 'node2']])('adopt %s names a host that it cannot read', async (...args) => {
    await hostOutput('node2', 'systemctl stop ssh')
    const run = await site().run('adopt', ...args, '--yes')
    await hostOutput('node2', 'systemctl start ssh')
    expect(run.code, run.stdout).toBe(1)
    expect(problemText(run)).toMatch(/refused/i)
  })

  test('etcdadm reset deletes the data, as the program warns', async () => {
    await site().found.later?.['etcdadm reset']?.('node1')
    await expectDataGone(site())
  })
}

function afterKubeadm(site: () => UnmanagedSite, hosts: Hosts): void {
  test('the kube-apiserver of each host reaches its member as before', async () => {
    const pki = '/etc/kubernetes/pki'
    const identity = `--cacert ${pki}/etcd/ca.crt --cert ${pki}/apiserver-etcd-client.crt --key ${pki}/apiserver-etcd-client.key`
    for (const host of hosts)
      await hostOutput(
        host,
        `/opt/etcd-kubernetes/bin/etcdctl --endpoints https://127.0.0.1:2379 ${identity} endpoint health`,
      )
  })

  test('kubeadm reset deletes the data, but not with the flag that the program advises', async () => {
    await hostOutput('node1', 'kubeadm reset --force --skip-phases=remove-etcd-member')
    await expectDone(site().run('status'))
    await site().found.later?.['kubeadm reset']?.('node1')
    const status = await site().run('status')
    expect(status.stdout).toMatch(/deleted/)
  })
}

/** etcd notices a deletion within 30 s, and exits. cluster/deleted-data.test.ts tests the time before that. */
async function expectDataGone(site: UnmanagedSite): Promise<void> {
  const status = async (): Promise<string> => (await site.run('status')).stdout
  await expect.poll(status, { timeout: 90_000, interval: 5000 }).toContain('"code":"data-missing"')
}
