import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { coded } from '../../facts.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone, expectProblem, problemText } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const otherUnit = '[Service]\\nExecStart=/root/etcd --data-dir /var/lib/etcd\\n'
const movesData = /^ *etcd-deploy exec --sudo -i \S+ -- sh -c '(.*)'$/m

describe('data that the inventory does not describe', () => {
  let site: Site

  beforeAll(async () => {
    site = await newCluster(hosts)
    await hostOutput('node2', 'for i in $(seq 50); do etcdctl put k$i v; done')
  }, 120_000)

  afterAll(() => site.remove())

  const keys = async (): Promise<string> =>
    (await hostOutput('node2', 'etcdctl get --prefix k --keys-only | grep -c k')).trim()

  test(
    'member add does not touch the data of another etcd on the host, even while that etcd is stopped',
    { timeout: 180_000 },
    async () => {
      await hostOutput('node1', 'cp /opt/etcd/bin/etcd /opt/etcd/bin/etcdctl /root/')
      await expectDone(site.run(['member remove', 'node1', '--yes']))
      await hostOutput(
        'node1',
        `printf '${otherUnit}' >/etc/systemd/system/other.service; systemctl start other
         until /root/etcdctl put whose other; do sleep 1; done`,
      )
      // The inventory contains node1 again.
      site.edit({})
      const beside = await site.run(['member add', 'node1'])
      expect(beside.code).toBe(3)
      expect(problemText(beside)).toMatch(/as unit other\.service[^]*if this is another cluster/)
      // The message also names this command, because the etcd might be a member that is not converted yet.
      const converted = await site.run(['adopt', '--convert', '--yes'])
      expect(converted.code, converted.stdout).toBe(3)
      await hostOutput('node1', 'systemctl is-active other')

      await hostOutput('node1', 'systemctl stop other')
      const stopped = await site.run(['member add', 'node1'])
      expect(stopped.code).toBe(3)
      expectProblem(stopped, coded('foreign-data', 'test'))
      expect(problemText(stopped)).not.toMatch(/\b(mv|rm) /)
      await hostOutput('node1', 'systemctl start other; sleep 2; /root/etcdctl get whose | grep other')
    },
  )

  test(
    'after an edit of paths.data no command ends the cluster, and the printed commands move the data',
    { timeout: 240_000 },
    async () => {
      const { node2, node3 } = site.inventory.nodes
      if (node2 === undefined || node3 === undefined) throw new Error('the inventory lacks a node')
      site.edit({ nodes: { node2, node3 }, paths: { data: '/data/etcd' } })
      for (const command of [['plan'], ['restart', '--yes'], ['down', '--yes']]) {
        const run = await site.run(command)
        expect(run.code, run.stdout).toBe(3)
        expectProblem(run, coded('data-path-changed', '/var/lib/etcd', 'paths.data'))
        expect(problemText(run)).not.toMatch(/etcd-deploy down/)
      }
      const [, line = ''] = movesData.exec(problemText(await site.run('plan'))) ?? []
      await expectDone(site.run(['stop', '--allow-downtime']))
      expect((await site.run(['exec', '--sudo', '--', 'sh', '-c', line])).code).toBe(0)
      await expectDone(site.run('up'))
      expect(await keys()).toBe('50')
      await hostOutput('node2', '[ -d /data/etcd/member ] && [ ! -e /var/lib/etcd/member ]')
    },
  )

  test('after an edit of service.name the cluster still counts as created by etcd-deploy', async () => {
    site.edit({ service: { name: 'etcd2' } })
    const plan = await site.run('plan')
    expectProblem(plan, coded('service-name-changed', 'etcd.service', 'service.name', 'etcd2'))
    expect(problemText(plan)).not.toMatch(/set up by hand/)
  })
})
