import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { coded, type Facts } from '../../facts.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { labRelease, newestRelease, usualRelease } from '../../lab/releases/versions.ts'
import { expectHealthy } from '../support/cluster.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventText, expectDone, expectProblem, problemText } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { cases, isReleaseRun } from '../support/tier.ts'

const otherVersions = [labRelease['3.3'], '3.5.16', newestRelease]
const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

function addresses(nodes: Partial<Record<NodeName, NodeName>>): Record<string, { address: string }> {
  return Object.fromEntries(Object.entries(nodes).map(([name, at]) => [name, { address: labHost(at).address }]))
}

/** Returns the peer URLs by member ID. */
async function members(host: NodeName): Promise<Map<string, string>> {
  const lines = (await hostOutput(host, 'etcdctl member list')).trim().split('\n')
  return new Map(lines.map((line) => line.split(', ')).map(([id = '', , , url = '']) => [id, url]))
}

function expectRefused(run: Run, ...words: string[]): void {
  expect(run.code, eventText(run)).toBe(3)
  for (const word of words) expect(problemText(run)).toContain(word)
}

function expectRefusedWith(run: Run, facts: Facts): void {
  expectRefused(run)
  expectProblem(run, facts)
}

if (!isReleaseRun)
  describe('the inventory gives node1 the address of node3', () => {
    const onHostOfNode3 = coded('host-of-another', 'node3', 'node1')

    beforeAll(async () => {
      await labReset([...hosts, 'node4'])
      site = await newSite({ nodes: hosts })
      await expectDone(site.run('up'))
      site.edit({ nodes: addresses({ node1: 'node3', node2: 'node2' }) })
    })

    afterAll(() => site.remove())

    test('no command removes or stops a member, and the refusal names both members', { timeout: 120_000 }, async () => {
      const before = await members('node2')
      const [first = '', third = ''] = (['node1', 'node3'] as const).map(
        (name) => [...before].find(([, url]) => url.includes(labHost(name).address))?.[0],
      )
      const removal = await site.run(['member remove', 'node1', '--yes'])
      expectRefused(removal, first, third)
      expect(problemText(removal)).toMatch(/inventory\.ts:\d+: correct the address of node1/)
      expectRefused(await site.run(['member replace', 'node1', '--yes']))
      expectRefusedWith(await site.run(['down', '--yes']), onHostOfNode3)
      await hostOutput('node1', 'systemctl stop etcd')
      expectRefused(await site.run(['stop', '--on', 'node2', '--yes']), first, third)
      expect(await members('node2')).toEqual(before)
      await hostOutput('node1', 'systemctl start etcd')
      await expectHealthy('node2')
    })

    test('down and stop refuse an address without a member', { timeout: 120_000 }, async () => {
      const [wrong, right] = [site.inventory.nodes, labHost('node1').address]
      site.edit({ nodes: addresses({ node1: 'node4', node2: 'node2', node3: 'node3' }) })
      for (const command of ['down', 'stop'])
        expectRefusedWith(await site.run([command, '--yes']), coded('host-without-data', 'node1', `https://${right}`))
      site.edit({ nodes: wrong })
      await expectHealthy('node2')
    })

    test('without quorum, the host of node3 gets no certificate of node1', { timeout: 120_000 }, async () => {
      await hostOutput('node1', 'systemctl stop etcd')
      await hostOutput('node2', 'systemctl stop etcd')
      const certificates = 'sha256sum /etc/etcd/tls/*'
      const before = await hostOutput('node3', certificates)
      expectRefusedWith(await site.run(['up', '--yes']), onHostOfNode3)
      expect(await hostOutput('node3', certificates)).toBe(before)
    })
  })

describe.each(cases([usualRelease], otherVersions).map((version) => ({ version })))(
  'etcd $version lists a dead member beside its replacement of the same name',
  ({ version }) => {
    const four: NodeName[] = [...hosts, 'node4']

    beforeAll(async () => {
      site = await newCluster(four, { version })
      await hostOutput('node4', 'sed -i s/^ETCD_NAME=.*/ETCD_NAME=node3/ /etc/etcd/etcd.env; systemctl restart etcd')
      await hostOutput('node3', 'systemctl stop etcd')
      site.edit({ nodes: addresses({ node1: 'node1', node2: 'node2', node3: 'node4' }) })
    }, 180_000)

    afterAll(async () => {
      site.remove()
      await labReset(['node4'])
    })

    test(
      'the dead member can only be removed by its ID, and no member is stopped before that',
      { timeout: 180_000 },
      async () => {
        const before = await members('node1')
        const [dead = ''] = [...before].find(([, url]) => url.includes(labHost('node3').address)) ?? []
        expectRefused(await site.run(['stop', '--on', 'node1', '--yes']))
        expectRefused(await site.run(['member remove', 'node3', '--yes']), `etcd-deploy member remove ${dead}`)
        expect(await members('node1')).toEqual(before)
        await expectDone(site.run(['member remove', dead, '--yes']))
        expect([...(await members('node1')).keys()].toSorted()).toEqual(
          [...before.keys()].filter((id) => id !== dead).toSorted(),
        )
        await expectHealthy('node1')
        await expectDone(site.run('up'))
      },
    )
  },
)
