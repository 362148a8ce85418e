import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { DiagnosisJson } from '#features/diagnose/model.ts'
import { hostOutput, labHost, onHost } from '../../lab/lab.ts'
import { long, three } from '../recovery/lost-quorum.ts'
import { ownEtcdctl, untilLeaderless } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import type { Site } from '../support/site.ts'
import { expectRepair, restoreByHand } from './repair.ts'

const unused = `--peer-urls=https://${labHost('node5').address}:2390`
const node3 = `$(${ownEtcdctl} member list | sed -n 's/, started, node3,.*//p')`
let site: Site

describe('three members', long, () => {
  beforeAll(async () => void (site = await newCluster(three)))
  afterAll(() => site.remove())

  test.for<[string, string[], RegExp]>([
    ['a wrong peer URL', [`update ${node3} ${unused}`], /^exec .* member update/],
    ['a removed member', [`remove ${node3}`], /^member add node3/],
    [
      'a member that was added again with its old data',
      [`remove ${node3}`, `add node3 --peer-urls=https://${labHost('node3').address}:2380`],
      /^member replace node3/,
    ],
  ])('the advice repairs %s', async ([, changes, advice]) => {
    for (const change of changes) await changeMembers(change)
    await expectRepair(site, advice, ['node1', 'node2'])
  })
})

describe('one member', long, () => {
  beforeAll(async () => void (site = await newCluster(['node1'])))
  afterAll(() => site.remove())

  test('status names a voter that never started, and recover goes on without it', async () => {
    await hostOutput('node1', 'etcdctl put kept yes')
    const since = new Date().toISOString()
    await changeMembers(`add two ${unused}`)
    await untilLeaderless('node1')
    expect((await site.run('status')).stdout).toMatch(/"voters":2.*voter-never-started/)
    const { findings } = JSON.parse((await site.run(['diagnose', '--since', since])).stdout) as DiagnosisJson
    expect(findings.map(({ message }) => message).join()).toContain('has never started')
    expect(findings.map(({ code }) => code)).not.toContain('network-cut')
    await expectRepair(site, /^recover/, ['node1'])
    expect(await hostOutput('node1', 'etcdctl get kept --print-value-only')).toBe('yes\n')
  })

  test('recover takes over a cluster that was restored by hand', async () => {
    await restoreByHand('node1')
    await expectRepair(site, /^recover --from node1/, ['node1'])
  })
})

/** etcd refuses a change within 5 s of the last one. */
async function changeMembers(words: string): Promise<void> {
  await expect
    .poll(() => onHost('node1', `${ownEtcdctl} member ${words}`), { timeout: 30_000, interval: 1000 })
    .toMatchObject({ code: 0 })
}
