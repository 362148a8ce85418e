import { afterAll, beforeAll, expect, test } from 'vitest'

import { suggestionsOf } from '../../instruments/check-suggestions.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { cutPort, healPorts, hostOutput, onHost, type NodeName } from '../../lab/lab.ts'
import { expectRepair } from '../by-hand/repair.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectEnd } from '../support/restores.ts'
import { expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { restartingPlaybook } from './restarting-playbook.ts'

const three: NodeName[] = ['node1', 'node2', 'node3']
const long = { timeout: 300_000 }
const sides = [{ hosts: ['node1', 'node2'] }, { hosts: ['node3'] }]
const force = `echo ETCD_FORCE_NEW_CLUSTER=true >>/etc/etcd/etcd.env; systemctl restart etcd; sed -i '$d' /etc/etcd/etcd.env`
let site: Site

beforeAll(async () => void (site = await newCluster(three)))
afterAll(() => site.remove())

test('no command starts a stopped member that has forced a new cluster', long, async () => {
  await cutPort('node3', 2380)
  await hostOutput('node3', `set -e; ${force}; systemctl stop etcd`)
  await healPorts('node3')
  await hostOutput('node1', 'etcdctl put important acknowledged')
  const { stdout } = await site.run('status')
  expect(JSON.parse(stdout)).toMatchObject({ exitCode: 1, sides })
  expect(suggestionsOf(stdout).map(([command]) => command)).not.toContain('start')
  for (const command of [
    ['start'],
    ['start', '--on', 'node3'],
    ['up'],
    ['restart'],
    ['run', restartingPlaybook(site, 'node3')],
  ])
    await expectEnd(site.run(command), 3, /2 separate clusters/)
  expect((await onHost('node3', 'pidof etcd')).stdout).toBe('')
  await hostOutput('node1', 'etcdctl put still serving')
})

test('that also holds while all members are stopped, and member replace repairs it', long, async () => {
  await expectDone(site.run(['stop', '--yes']))
  await expectEnd(site.run('start'), 3, /start --on node1,node2/)
  await expectDone(site.run(['start', '--on', 'node1,node2']))
  await expectRepair(site, /^member replace node3/, ['node1', 'node2'])
  expect(await hostOutput('node3', 'etcdctl get important --print-value-only')).toBe('acknowledged\n')
})

test('a stopped member that knows of a real removal starts', long, async () => {
  await expectDone(site.run(['stop', '--on', 'node1']))
  expect(JSON.parse((await site.run('status')).stdout)).not.toHaveProperty('sides')
  await expectDone(site.run('start'))
})

test(
  'if the forced member has ended the others, status says so, and an interrupted recover resumes',
  long,
  async () => {
    await hostOutput('node3', `set -e; ${force}`)
    for (const host of ['node1', 'node2'] as const)
      await hostOutput(host, `timeout 60 sh -c 'while systemctl is-active -q etcd; do sleep 0.2; done'`)
    expect(JSON.parse((await site.run('status')).stdout)).toMatchObject({ sides: sides.toReversed() })
    const text = (await runEtcdDeploy(['status', '-i', site.file], { timeoutMs: 60_000 })).stdout
    expect(text.match(/^± .*may be newer/gm)).toEqual([expect.stringContaining('node1, node2: ')])
    const recover = ['recover', '--from', 'node1', '--yes']
    const killed = await site.run(recover, { killAfter: '"change-end".*"host":"node3"' })
    expect(killed.signal, killed.stdout).toBe('SIGKILL')
    await expectDone(site.run(recover))
    await expectDone(site.run('status'))
    expect(await hostOutput('node3', 'etcdctl get important --print-value-only')).toBe('acknowledged\n')
  },
)
