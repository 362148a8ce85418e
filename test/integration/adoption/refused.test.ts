import { describe, expect, onTestFinished, test } from 'vitest'

import { readProvidedCas } from '#features/adoption/conversion/given-cas.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { sansOf } from '#pki/sans.ts'
import { writeFiles } from '../../found/on-hosts.ts'
import { untilAnswering } from '../../found/until-answering.ts'
import { labHost, onHost } from '../../lab/lab.ts'
import { problemText } from '../support/run-events.ts'
import { unmanagedSite } from './found-site.ts'

describe('adopt refuses', () => {
  test.each([
    ['k3s-embedded', [], /belongs to K3s .*a part of the process of K3s/],
    ['rke2', [], /belongs to RKE2 /],
    ['k0s', [], /belongs to k0s /],
    ['kops', ['--port', '4001'], /belongs to kops .*etcd-manager/],
    ['tidb', [], /belongs to TiDB /],
    ['apisix', [], /belongs to a Docker network /],
  ])('%s, with the reason', async (kind, flags, reason) => {
    const site = await unmanagedSite(kind, ['node1'])
    const { run } = await site.look(...flags)
    site.remove()
    expect(run.code, run.stdout + run.stderr).toBe(3)
    expect(problemText(run)).toMatch(reason)
  })

  test('to convert containers that a person started, but shows them', async () => {
    const site = await unmanagedSite('docker-run', ['node1'])
    const { run, answer } = await site.look()
    expect(run.code, run.stdout + run.stderr).toBe(0)
    expect(answer?.obstacles.map(({ message }) => message)).toContain(
      'it runs in a container, which etcd-deploy cannot end and give back',
    )
    const status = await site.run('status')
    expect(status.code, status.stdout).toBe(0)
    const converted = await site.run('adopt --convert', '--yes', '--allow-downtime')
    site.remove()
    expect(converted.code, converted.stdout).toBe(3)
    expect(problemText(converted)).toContain('it runs in a container')
  })

  test('to convert healthy members whose peer certificates have expired', async () => {
    const hosts = ['node1', 'node2', 'node3'] as const
    const site = await unmanagedSite('cfssl', hosts)
    onTestFinished(() => site.remove())
    const caCert = site.found.tls?.ca ?? ''
    const [ca = expect.fail()] = await readProvidedCas({ caCert, caKey: caCert.replace(/\.pem$/, '-key.pem') })
    const installPeerCertificates = async (days: number): Promise<void> => {
      const names = sansOf(hosts.map((host) => labHost(host).address))
      const about = { kind: 'peer', cn: 'peer', subject: {}, key: 'ecdsa-p256' } as const
      const { certificate, key } = await makeLeaf(ca, { ...about, ...names, notBefore: ca.certificate.notBefore, days })
      const path = '/etc/kubernetes/pki/etcd/peer'
      const files = { [`${path}.pem`]: certificate.pem, [`${path}-key.pem`]: key.reveal() }
      await Promise.all(hosts.map((host) => writeFiles(host, files)))
    }
    await installPeerCertificates(1 / 86_400)
    expect(JSON.stringify((await site.look()).answer?.obstacles)).toContain('its peer certificate expired')
    const converted = await site.run('adopt --convert', '--yes')
    expect(converted.code, converted.stdout).toBe(3)
    expect(problemText(converted)).toContain('its peer certificate expired')
    expect(problemText(converted)).not.toContain('not healthy')

    // The reason for the refusal, and its advice: a restarted member stays out until the files are renewed.
    expect((await onHost('node3', 'systemctl stop etcd; timeout 10 systemctl start etcd')).code).toBe(124)
    await installPeerCertificates(30)
    await untilAnswering(site.found)
  })
})
