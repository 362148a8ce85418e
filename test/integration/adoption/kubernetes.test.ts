import { beforeAll, describe, expect, test } from 'vitest'
import { kubeadmProgram } from '../../found/kubeadm-program.ts'
import { hostOutput, onHost } from '../../lab/lab.ts'
import { testAdoption } from './journey.ts'
import { isReleaseRun } from '../support/tier.ts'
import { expectDone, problemText } from '../support/run-events.ts'

const hosts = ['node1', 'node2', 'node3'] as const

describe.runIf(isReleaseRun)('kubeadm', () => {
  beforeAll(async () => void (await kubeadmProgram()), 1_800_000)
  const site = testAdoption('kubeadm', hosts)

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
})

describe('kubespray', () => {
  const site = testAdoption('kubespray', hosts)

  test('a later run of kubespray starts its unit again, which cannot use the data beside the member', async () => {
    await site().found.later?.['kubespray run']?.('node1')
    expect((await onHost('node1', 'systemctl is-active etcd')).stdout).not.toBe('active\n')
    await expectDone(site().run('status'))
  })
})

describe('the second cluster of kubespray', () => {
  testAdoption('kubespray-events', hosts, '--port', '2383', '--cluster', 'events')
})

describe('etcdadm', () => {
  const site = testAdoption('etcdadm', hosts)

  test('its random token does not become the name of the cluster', () => {
    expect(site().inventory()).toContain("cluster: 'main'")
  })

  test.each([['--convert'], ['--revert', 'node3']])('adopt %s names a host that it cannot read', async (...args) => {
    await hostOutput('node3', 'systemctl stop ssh')
    const run = await site().run('adopt', ...args, '--yes')
    await hostOutput('node3', 'systemctl start ssh')
    expect(run.code, run.stdout).toBe(1)
    expect(problemText(run)).toMatch(/refused/i)
  })

  test('etcdadm reset deletes the data, as the program warns', async () => {
    await site().found.later?.['etcdadm reset']?.('node1')
    expect((await site().run('status')).stdout).toMatch(/deleted/)
  })
})
