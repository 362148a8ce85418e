import { describe, expect, test } from 'vitest'

import { problemText } from '../support/run-events.ts'
import { foundSite } from './found-site.ts'

describe('adopt refuses', () => {
  test.each([
    ['k3s-embedded', [], /belongs to K3s .*a part of the process of K3s/],
    ['rke2', [], /belongs to RKE2 /],
    ['k0s', [], /belongs to k0s /],
    ['kops', ['--port', '4001'], /belongs to kops .*etcd-manager/],
    ['tidb', [], /belongs to TiDB /],
    ['apisix', [], /belongs to a Docker network /],
  ])('%s, with the reason', async (kind, flags, reason) => {
    const site = await foundSite(kind, ['node1'])
    const { run } = await site.look(...flags)
    site.remove()
    expect(run.code, run.stdout + run.stderr).toBe(3)
    expect(problemText(run)).toMatch(reason)
  })

  test('to convert containers that a person started, but shows them', async () => {
    const site = await foundSite('docker-run', ['node1'])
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
})
