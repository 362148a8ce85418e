import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { coded } from '../../facts.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone, expectProblem, problemText } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']

describe('deleted data', () => {
  let site: Site

  beforeAll(async () => {
    site = await newCluster(hosts)
    await hostOutput('node1', 'for i in $(seq 50); do etcdctl put k$i v; done')
  })

  afterAll(() => site.remove())

  const keys = async (host: NodeName): Promise<string> =>
    (await hostOutput(host, 'etcdctl get --prefix k --keys-only | grep -c k')).trim()

  test('a member without its files is never started again, as it would vote without its log', async () => {
    await hostOutput('node1', 'systemctl kill -s KILL etcd; find /var/lib/etcd -type f -delete')
    const up = await site.run('up')
    expect(up.code, up.stdout).toBe(3)
    expect(problemText(up)).toMatch(/etcd-deploy member replace node1/)
    // systemd tries the next start only after five seconds.
    const journal = (): Promise<string> => hostOutput('node1', 'journalctl -u etcd -n 20 -o cat')
    await expect.poll(journal, { timeout: 20_000, interval: 500 }).toMatch(/refusing to start: this member was ready/)
    expect(await hostOutput('node1', 'find /var/lib/etcd -name "*.wal"')).toBe('')
  })

  test('member replace rebuilds it, also after a purge deleted its directory and account', async () => {
    await hostOutput('node1', 'rm -rf /var/lib/etcd; userdel --force etcd')
    await expectDone(site.run(['member replace', 'node1', '--yes']))
    expect(await keys('node1')).toBe('50')
  })

  test(
    'running members whose files were deleted are not stopped, and each is replaced without losing data',
    { timeout: 400_000 },
    async () => {
      // etcd purges old files every 30 s, and exits if their directory is missing.
      await Promise.all(hosts.map((host) => hostOutput(host, 'find /var/lib/etcd -type f -delete')))
      for (const command of ['up', 'restart']) {
        const run = await site.run([command, '--yes'])
        expect(run.code, run.stdout).toBe(3)
        expectProblem(run, coded('data-deleted'))
        expect(problemText(run)).not.toMatch(/etcd-deploy down/)
      }
      await expectDone(site.run(['snapshot save', `${site.folder}/kept.db`]))
      for (const host of hosts) await expectDone(site.run(['member replace', host, '--yes']))
      expect(await keys('node3')).toBe('50')
      await expectDone(site.run('up'))
    },
  )
})
