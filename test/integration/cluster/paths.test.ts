import { expect, onTestFinished, test } from 'vitest'

import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone, summaryOf } from '../support/run-events.ts'
import { newSite } from '../support/site.ts'

test.each(['/opt/etcd', '/usr/local/etcd'] as const)('all files are below %s, and down deletes them', async (paths) => {
  const site = await newCluster(['node1'], { paths })
  onTestFinished(() => site.remove())
  const there = (await hostOutput('node1', `ls -d ${paths}/*; ls -d /etc/etcd* /var/lib/etcd 2>/dev/null || :`)).trim()
  expect(there.split('\n')).toEqual(
    ['bin', 'config', 'config-admin', 'config-backup', 'data'].map((name) => `${paths}/${name}`),
  )
  const shown = await hostOutput('node1', 'tr "\\0" "\\n" </proc/$(systemctl show etcd -p MainPID --value)/environ')
  expect(shown).toContain(`ETCD_DATA_DIR=${paths}/data\n`)
  expect(shown).not.toContain('ETCD_WAL_DIR')
  await hostOutput('node1', 'etcdctl put kept yes && etcdctl endpoint health --cluster')

  const again = await site.run('up')
  expect(again.code, again.stdout).toBe(0)
  expect(summaryOf(again)).toMatchObject({ changed: [], restarted: [] })

  await expectDone(site.run(['down', '--yes']))
  expect(await hostOutput('node1', `find ${paths} -maxdepth 2 -mindepth 1 -printf '%P\\n' | sort`)).toMatch(
    /^data\ndata\/member\.\d{4}-\d\d-\d\dT\d{6}Z\n$/,
  )
})

test(
  'each node can have its own data directory, through all commands that change members',
  { timeout: 300_000 },
  async () => {
    const hosts: NodeName[] = ['node1', 'node2', 'node3']
    await labReset(hosts)
    const site = await newSite({ nodes: hosts })
    onTestFinished(() => site.remove())
    const log = '/srv/log/infra3'
    site.edit({
      nodes: {
        node1: { address: labHost('node1').address },
        node2: { address: labHost('node2').address, paths: { data: '/var/lib/etcd/infra2' } },
        node3: { address: labHost('node3').address, paths: { data: '/srv/data/infra3', wal: log } },
      },
    })
    await expectDone(site.run('up'))
    await hostOutput('node1', 'etcdctl put kept yes')
    const foldersOf = (host: NodeName) =>
      hostOutput(host, "find /var/lib/etcd /srv -name 'member*' -prune -print 2>/dev/null | sort")
    expect(await Promise.all(hosts.map(foldersOf))).toEqual([
      '/var/lib/etcd/member\n',
      '/var/lib/etcd/infra2/member\n',
      `/srv/data/infra3/member\n${log}/member\n`,
    ])
    const plan = await site.run('plan')
    expect(plan.code, plan.stdout).toBe(0)
    expect(summaryOf(plan)).toMatchObject({ changed: [] })

    await expectDone(site.run('restart'))
    await expectDone(site.run(['member replace', 'node2', '--yes']))
    expect(await foldersOf('node2')).toMatch(/^\/var\/lib\/etcd\/infra2\/member\n.*infra2\/member\.\d{4}-\S+\n$/)
    await expectDone(site.run(['member remove', 'node3', '--yes']))
    expect(await foldersOf('node3')).toMatch(/^\/srv\/data\/infra3\/member\.\S+\n\/srv\/log\/infra3\/member\.\S+\n$/)
    expect(await hostOutput('node2', 'etcdctl get kept --print-value-only')).toBe('yes\n')

    await expectDone(site.run(['down', '--yes']))
    expect(await foldersOf('node1')).toMatch(/^\/var\/lib\/etcd\/member\.\S+\n$/)
    expect(await foldersOf('node2')).toMatch(/^(\/var\/lib\/etcd\/infra2\/member\.\S+\n){2}$/)
  },
)
