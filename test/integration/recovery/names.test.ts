import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { hideHosts } from '../support/lost-hosts.ts'
import { expectDone } from '../support/run-events.ts'
import { newSite } from '../support/site.ts'
import { expectEnd, long, put, readClusterStatus, readKeysOn, three } from './lost-quorum.ts'

const survivors: NodeName[] = ['node1', 'node2']

test('with DNS names, a restore tells a dead member from one that is still connected', long, async () => {
  await labReset(three)
  const site = await newSite({ nodes: three })
  onTestFinished(() => site.remove())
  const nodes = three.map((host) => {
    const { address } = labHost(host)
    return [host, { address, peer: { address: `${host}.names.test`, listen: address } }] as const
  })
  site.edit({ nodes: Object.fromEntries(nodes) })
  await setNames(three, three)
  await expectDone(site.run('up'))
  await put('node1', 'saved')
  const file = join(site.folder, 'saved.db')
  await expectDone(site.run(['snapshot save', file]))
  const restore = ['snapshot restore', '--replace', file, '--gone', 'node3', '--yes']

  // Only the peers still reach node3. Their connections outlive its name.
  await hideHosts(['node3'], '22,2379')
  await expectEnd(site, restore, 3, /member-not-gone/)
  await setNames(survivors, survivors)
  await expectEnd(site, restore, 3, /member-not-gone/)

  await hostOutput('node3', 'systemctl kill -s KILL etcd; systemctl stop etcd')
  const advice = async (): Promise<string> => JSON.stringify(await readClusterStatus(site))
  expect(await advice()).toContain('member replace node3')
  await setNames(survivors, three)
  expect(await advice()).toContain('member replace node3')
  await expectDone(site.run(restore))
  expect(await readKeysOn('node2')).toEqual(['saved'])
})

/** Lets `hosts` resolve only the names of `known`. */
async function setNames(hosts: NodeName[], known: NodeName[]): Promise<void> {
  const lines = known.map((host) => `${labHost(host).address} ${host}.names.test\n`).join('')
  const script = 'others=$(grep -v names.test /etc/hosts); { echo "$others"; cat; } >/etc/hosts'
  await Promise.all(hosts.map((host) => hostOutput(host, script, lines)))
}
