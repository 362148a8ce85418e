import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { coded } from '../../facts.ts'
import { hostOutput, killHost, onHost, type NodeName } from '../../lab/lab.ts'
import { restoreByHand } from '../by-hand/repair.ts'
import { bootHost } from '../support/boot-host.ts'
import { hideHosts, untilLeaderless } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone } from '../support/run-events.ts'
import { nextJob, type Site } from '../support/site.ts'
import { expectEnd, long, lost, put, readClusterStatus, recover, three } from './lost-quorum.ts'
import { expectRefuses, removeCheck } from './refusals.ts'

describe('a member stays down if its cluster was replaced, and only then', long, () => {
  let site: Site
  let file: string

  beforeAll(async () => {
    site = await newCluster(three)
    file = join(site.folder, 'saved.db')
    await expectDone(site.run(['snapshot save', file]))
  }, long.timeout)
  afterAll(() => site.remove())

  test('up gives the check to an existing cluster, without a restart', async () => {
    const pids = (): Promise<string[]> => Promise.all(three.map((host) => hostOutput(host, 'pgrep -x etcd')))
    const before = await pids()
    await Promise.all(three.map(removeCheck))
    await expectDone(site.run('up'))
    expect(await pids()).toEqual(before)
    expect(await hostOutput('node3', 'systemctl show etcd -p ExecStartPre')).toContain('refuse-if-replaced.sh')
  })

  test('after a power cut, the cluster boots although one host stays dead', async () => {
    await Promise.all(three.map(killHost))
    await Promise.all((['node1', 'node2'] as const).map(bootHost))
    await put('node1', 'without-node3')
  })

  test('that host starts after a restore without it was aborted', async () => {
    await site.run(['snapshot restore', '--replace', file, '--gone', 'node3', '--yes'], { killAtStep: 'run' })
    await expectDone(site.run(['snapshot restore', '--abort', '--yes']))
    await bootHost('node3')
    await put('node3', 'after-abort')
  })

  test('the members boot beside a host that was repaired by hand, and has another cluster ID', async () => {
    await restoreByHand('node3')
    await Promise.all(three.map(killHost))
    await bootHost('node3')
    await put('node3', 'alone')
    await Promise.all((['node1', 'node2'] as const).map(bootHost))
    await put('node1', 'beside-node3')
    await expectDone(site.run(['member replace', 'node3', '--yes']))
  })

  test('the dead hosts of a recovery refuse, also after renewals, a second controller and a second restore', async () => {
    await Promise.all(lost.map(killHost))
    await untilLeaderless('node1')
    await expectDone(site.run(recover))
    const { node1 = {} } = site.inventory.nodes
    const all = site.inventory.nodes
    site.edit({ nodes: { node1 } })
    site = await nextJob(site)
    await expectDone(site.run('rotate-certs'))
    await expectDone(site.run(['snapshot restore', '--replace', '--latest', '--yes']))
    await expectDone(site.run('up'))

    await Promise.all(lost.map(bootHost))
    await Promise.all(lost.map(expectRefuses))
    const { exitCode, warnings } = await readClusterStatus(site)
    expect(exitCode).toBe(1)
    expect(warnings.filter(({ code }) => code === 'gone-host-is-back')).toMatchObject(
      lost.map((host) => coded('gone-host-is-back', host, 'refuses to start')),
    )
    await expectEnd(site, ['up'], 1, /refuses to start[^]*member remove node2/)
    site.inventory.nodes = all
  })

  test('they stay down when the new cluster can no longer be reached', async () => {
    const show = await hideHosts(['node1'], '2380')
    for (const host of lost) expect((await onHost(host, 'timeout 20 systemctl restart etcd')).code).toBe(1)
    await show()
  })

  test('they start again once they have joined the new cluster, and diagnose ignores their questions', async () => {
    for (const host of lost) await expectDone(site.run(['member remove', host]))
    site.edit({})
    await expectDone(site.run(['member add', ...lost, '--yes']))
    for (const host of [...three, ...three] satisfies NodeName[]) {
      await hostOutput(host, 'timeout 30 systemctl restart etcd')
      await put(host, 'rejoined')
    }
    expect(await hostOutput('node1', 'journalctl -u etcd')).toContain('remote error: tls: bad certificate')
    expect((await site.run('diagnose')).stdout).not.toContain('peer-rejected')
    await expectDone(site.run(['plan', '--detailed-exitcode']))
    await expectDone(site.run('status'))
  })
})
