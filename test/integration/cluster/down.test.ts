import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { expectHealthy, leadership } from '../support/cluster.ts'
import { footprints } from '../support/footprint.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone, problemsOf, stoppedMembers, problemText } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']

/** Lists everything that `down` must delete. It may leave accounts and renamed data. */
function left(host: NodeName): Promise<string> {
  return hostOutput(
    host,
    `ls -d /etc/etcd* /opt/etcd* /usr/local/bin/etcd?tl /etc/systemd/system/etcd.service /var/lib/etcd-deploy \\
       /etc/systemd/system/multi-user.target.wants/etcd.service 2>/dev/null
     ls -A /var/lib/etcd; systemctl show etcd -p LoadState,ActiveState`,
  )
}

describe('three members', () => {
  let site: Site

  beforeAll(async () => {
    site = await newCluster(hosts)
  })
  afterAll(() => site.remove())

  test('restart stops one member at a time, the leader last', async () => {
    const starts = () =>
      Promise.all(hosts.map((host) => hostOutput(host, 'systemctl show etcd -p ExecMainStartTimestampMonotonic')))
    const before = await starts()
    const { leader } = await leadership('node1')
    const run = await site.run('restart')
    expect(run.code, run.stdout).toBe(0)
    expect(stoppedMembers(run).toSorted()).toEqual(hosts)
    expect(stoppedMembers(run).at(-1)).toBe(leader)
    const after = await starts()
    for (const [index, host] of hosts.entries()) expect(after[index], host).not.toBe(before[index])
    await expectDone(site.run(['restart', '--on', 'node2']))
    const again = await starts()
    expect(again.map((start, index) => start !== after[index])).toEqual([false, true, false])
  })

  test('no member restarts while another one is down and cannot start', async () => {
    await hostOutput('node3', 'systemctl stop etcd; mv /opt/etcd/bin/etcd /opt/etcd/bin/gone')
    onTestFinished(
      async () => void (await hostOutput('node3', 'mv /opt/etcd/bin/gone /opt/etcd/bin/etcd; systemctl restart etcd')),
    )
    const before = await footprints(['node1', 'node2'])
    const run = await site.run('restart')
    expect(run.code, run.stdout).toBe(1)
    expect(problemsOf(run)).toMatchObject([{ host: 'node3' }])
    expect(await footprints(['node1', 'node2'])).toEqual(before)
  })

  test('down renames the data and removes everything else, and up then forms a new cluster with the same CA', async () => {
    const read = async () => ({
      ca: await hostOutput('node1', 'cat /etc/etcd/tls/peer-ca.crt'),
      token: await hostOutput('node1', 'sed -n s/^ETCD_INITIAL_CLUSTER_TOKEN=//p /etc/etcd/etcd.env'),
    })
    const before = await read()
    await hostOutput('node1', 'etcdctl put kept yes')
    const { code, stdout, stderr } = await site.run(['down', '--yes'])
    expect(code, stdout + stderr).toBe(0)
    expect(stdout + stderr).toMatch(/node1.*: the data is kept in \/var\/lib\/etcd\/member\.\d{4}-/)
    // The leader would wait 7 s for a successor that stops too.
    const journals = await Promise.all(hosts.map((host) => hostOutput(host, 'journalctl -u etcd -n 100')))
    expect(journals.join('')).not.toContain('leader transfer took too long')
    for (const host of hosts)
      expect(await left(host), host).toMatch(
        /^member\.\d{4}-\d\d-\d\dT\d{6}Z\nLoadState=not-found\nActiveState=inactive\n$/,
      )
    // A second `down` has nothing to do.
    await expectDone(site.run(['down', '--yes']))
    await expectDone(site.run('up'))
    await expectHealthy('node1')
    const after = await read()
    expect(after.ca).toBe(before.ca)
    expect(after.token).not.toBe(before.token)
    expect(await hostOutput('node1', 'etcdctl get kept')).toBe('')
    expect(await hostOutput('node1', 'ls -A /var/lib/etcd')).toMatch(/^member\nmember\.\d{4}-/)
  })
})

describe('one member', () => {
  let site: Site

  beforeAll(async () => {
    site = await newCluster(['node1'])
  })
  afterAll(() => site.remove())

  test('down asks for the name of the cluster, and is refused without a terminal', async () => {
    const before = await footprints(['node1'])
    const run = await site.run('down', { input: 'test\n' })
    expect(run.code).toBe(3)
    expect(problemText(run)).toMatch(/--yes/)
    expect(await footprints(['node1'])).toEqual(before)
  })

  test('the only member restarts only with --allow-downtime, which the refusal without a terminal names', async () => {
    const before = await footprints(['node1'])
    const run = await site.run('restart')
    expect(run.code).toBe(3)
    expect(problemText(run)).toMatch(/stopping node1 would leave 0 of 1 voter, but the quorum is 1/)
    expect(problemText(run)).toMatch(/--allow-downtime/)
    expect(await footprints(['node1'])).toEqual(before)
    await expectDone(site.run(['restart', '--allow-downtime']))
    expect(await footprints(['node1'])).not.toEqual(before)
  })

  test('down --purge also deletes data that an earlier down renamed', async () => {
    await expectDone(site.run(['down', '--yes']))
    await expectDone(site.run('up'))
    await expectDone(site.run(['down', '--yes', '--purge']))
    expect(await left('node1')).toBe('LoadState=not-found\nActiveState=inactive\n')
  })
})

test('the data directory may be a mount point with lost+found, and the WAL may have its own', async () => {
  await labReset(['node1'])
  await hostOutput(
    'node1',
    `mkdir -p /var/lib/etcd /srv/wal; mount -t tmpfs -o size=900m disk /var/lib/etcd; mount -t tmpfs -o size=900m wal /srv/wal
     mkdir /var/lib/etcd/lost+found /srv/wal/lost+found`,
  )
  const site = await newSite({ nodes: ['node1'], paths: { wal: '/srv/wal' } })
  onTestFinished(() => site.remove())
  await expectDone(site.run('up'))
  await expectHealthy('node1')
  await expectDone(site.run(['down', '--yes']))
  expect(await hostOutput('node1', 'ls -A /var/lib/etcd; mountpoint /var/lib/etcd')).toMatch(
    /^lost\+found\nmember\.\d{4}-\S+\n\/var\/lib\/etcd is a mountpoint/,
  )
  expect(await hostOutput('node1', 'ls /srv/wal')).toMatch(/^lost\+found\n\S+\.\d{4}-\d\d-\d\dT\d{6}Z\n$/)
  await expectDone(site.run('up'))
  await expectHealthy('node1')
})
