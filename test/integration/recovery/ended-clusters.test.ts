import { join } from 'node:path'

import { expect, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { expectCleanedUp } from '../support/expect-cleaned-up.ts'
import { hideHosts } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventsOf, expectDone, eventText, problemText } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'

const [lost, fresh]: [NodeName[], NodeName] = [['node1', 'node2'], 'node3']

async function warningsOf(site: Site): Promise<string[]> {
  const { stdout } = await site.run('status')
  const { warnings } = JSON.parse(stdout) as ClusterStatus
  // The disk of the test machine may really be slow.
  return warnings.filter(({ code }) => code !== 'disk-slow').map(({ message, next }) => [message, ...next].join('\n'))
}

test(
  'members whose hosts were unreachable when their cluster ended are reported until their hosts are cleaned up',
  { timeout: 300_000 },
  async () => {
    await labReset([fresh])
    const site = await newCluster(lost)
    const file = join(site.folder, 'backup.db')
    await expectDone(site.run(['snapshot save', file]))
    const mayRun = (name: NodeName, state: string) =>
      new RegExp(`${name} \\(${labHost(name).address}\\) ${state}[^]*member remove ${labHost(name).address}`)
    const show = await hideHosts(lost, '22,2379')
    site.edit({ nodes: { [fresh]: { address: labHost(fresh).address } } })
    for (const command of [
      ['down', '--yes'],
      ['snapshot restore', file],
    ]) {
      const run = await site.run(command)
      expect(run.code, eventText(run)).toBe(0)
      const warnings = eventsOf(run, 'warning').map(({ message, next }) => [message, next ?? []].flat().join('\n'))
      for (const name of lost) expect(warnings.join('\n\n'), command[0]).toMatch(mayRun(name, 'may still run'))
    }
    expect((await warningsOf(site)).join('\n\n')).toMatch(mayRun('node1', 'may still run'))
    await show()
    // The old cluster has quorum again, and accepts writes of clients that still use its addresses.
    await expect.poll(() => hostOutput('node1', 'etcdctl put old after'), { timeout: 20_000 }).toBe('OK\n')
    const serving = await warningsOf(site)
    expect(serving).toEqual(lost.map((name) => expect.stringMatching(mayRun(name, 'still serves clients'))))
    for (const name of lost) await hostOutput(name, 'systemctl disable --now etcd')
    await expectDone(site.run('up'))
    expect(await warningsOf(site)).toEqual(
      lost.map((name) => expect.stringMatching(mayRun(name, 'still has its timers'))),
    )
    expect((await site.run('status')).code).toBe(4)
    for (const name of lost) {
      expect((await site.run(['member remove', labHost(name).address])).code).toBe(3)
      await expectDone(site.run(['member remove', labHost(name).address, '--yes']))
      await expectCleanedUp(name)
    }
    // Their records are deleted, so no command connects to their hosts any more.
    await hideHosts(lost, '22,2379')
    expect(await warningsOf(site)).toEqual([])
    const again = await site.run('up')
    expect([again.code, problemText(again)]).toEqual([0, ''])
    site.remove()
  },
)
