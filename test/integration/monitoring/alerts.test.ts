import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { cutPort, healPorts, hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { gatewayOf } from '../support/gateway.ts'
import { expectDone } from '../support/run-events.ts'
import { newSite, type SiteOptions } from '../support/site.ts'
import { cannotThrottle, throttleDisk } from '../support/slow-disk.ts'
import { patiently, prometheusPackages, watch } from './prometheus.ts'
import { whileWriting } from './writes.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const long = { timeout: 480_000 }

beforeEach(async ({ skip }) => {
  const packages = await prometheusPackages()
  if ('reason' in packages) skip(packages.reason)
})

/** The disk and the processors of the test machine may really be slow. */
const withoutLatency = (alerts: string[]): string[] => alerts.filter((name) => !/Durations|Slow/.test(name))

async function watched(options: Partial<SiteOptions>) {
  await labReset(hosts)
  // This disk is fast on every machine.
  await hostOutput('node2', 'mkdir /var/lib/etcd && mount -t tmpfs -o size=1g fast /var/lib/etcd')
  const site = await newSite({ nodes: hosts, ...options })
  await expectDone(site.run('up'))
  onTestFinished(async () => {
    site.remove()
    await labReset(hosts)
  })
  const prometheus = await watch(site)
  await prometheus.cron()
  const expectOnly = (...names: string[]) =>
    expect.poll(async () => withoutLatency(await prometheus.alerts()), patiently).toEqual(names)
  return { site, ...prometheus, expectOnly }
}

test('backups, certificates and the dashboard', long, async () => {
  const backup = { every: '6h', test: '7d', copyWith: ['true', '{file}'], keep: { last: 1, daily: 0, weekly: 0 } }
  const { site, cron, publish, query, panels, expectOnly, expectAlerts } = await watched({ backup })
  await Promise.all(hosts.map((host) => hostOutput(host, 'systemctl stop etcd-backup.timer')))
  await expectAlerts(['etcdBackupNotTested'])
  const file = '/var/lib/prometheus/node-exporter/etcd-backup.prom'
  // The second backup must not remove the tested one.
  await hostOutput(
    'node1',
    `set -e; mkdir -p $(dirname ${file}); etcdctl put a b; for unit in backup backup-test backup; do systemctl start etcd-$unit; sleep 1; done`,
  )
  await publish('host', await hostOutput('node1', `runuser -u deploy cat ${file}`))
  await expectOnly()
  await publish('host', '')
  await expectAlerts(['etcdBackupNotTested'])
  await cron()
  await expectOnly()
  for (const panel of panels) await expect.poll(() => query(panel), { ...patiently, message: panel }).not.toEqual([])

  await hostOutput('node1', "sed -i -E 's/^(time|tested)=..../\\1=2020/' /var/backups/etcd/*/*.info")
  await cron()
  await expectOnly('etcdBackupNotCopied', 'etcdBackupNotTested', 'etcdBackupTooOld')
  delete site.inventory.backup
  site.edit({
    tls: { leafDays: 5, clients: { app: { cn: 'app', deliver: { to: ['node2'], directory: '/etc/app/tls' } } } },
  })
  await expectDone(site.run('up'))
  await hostOutput('node1', `test ! -e ${file}`)
  await expectDone(site.run('rotate-certs --yes'))
  await cron()
  await expectOnly(...hosts.map((host) => `etcdCertificateExpiring ${host}`))
  expect(await query('{__name__=~".*expiry.*", use="client app"}')).toMatchObject([{ member: 'node2' }])
  await hostOutput('node2', 'rm /etc/app/tls/app.crt')
  await cron()
  await expectAlerts(['etcdCertificateNotDelivered node2'])
  await publish('etcd', '')
  await expectOnly('etcdStatusMetricsMissing')
})

test('a full database and alarms, but no cancelled watches', long, async () => {
  const { site, cron, query, expectOnly, expectAlerts } = await watched({
    settings: { 'quota-backend-bytes': '160MiB' },
  })
  await hostOutput('node1', 'for i in 1 2 3; do timeout 2 etcdctl watch key || :; done')
  await expect
    .poll(() => query('grpc_server_handled_total{grpc_method="Watch", grpc_code!="OK"} > 0'), patiently)
    .not.toEqual([])
  await expectOnly()
  const post = await gatewayOf(site)
  const value = Buffer.alloc(2 ** 20).toString('base64')
  await expect.poll(() => post('kv/put', { key: 'a2V5', value }), { ...patiently, interval: 1 }).toBe(429)
  await cron()
  await whileWriting(site, () =>
    expectAlerts([
      'etcdAlarmNoSpace',
      'etcdDatabaseQuotaLowSpace node1',
      'etcdExcessiveDatabaseGrowth node1',
      'etcdHighNumberOfFailedGRPCRequests node1',
    ]),
  )
  // etcd counts freed pages at a later commit.
  await hostOutput(
    'node1',
    `last=$(etcdctl get none -w fields | sed -n 's/^"Revision" : //p')
    for back in 2 1 0; do etcdctl --command-timeout=60s compact --physical $((last - back)); done`,
  )
  await expectAlerts(['etcdDatabaseHighFragmentationRatio node1'])
  await post('maintenance/alarm', { action: 'ACTIVATE', alarm: 'CORRUPT' })
  await cron()
  await expectAlerts(['etcdAlarmCorrupt'])
})

test('a peer link that fails in one direction', long, async () => {
  const { rules, query, alerts, expectOnly } = await watched({
    settings: { 'listen-metrics-urls': 'https://0.0.0.0:2381' },
  })
  await expectOnly()
  await cutPort('node1', 2380, 'out')
  const links = async (window?: string): Promise<string[]> =>
    (await alerts(window)).filter((name) => name.startsWith('etcdPeerLinkDown'))
  await expect.poll(() => links(), patiently).toEqual(['etcdPeerLinkDown node1 node2', 'etcdPeerLinkDown node1 node3'])
  // The old connections still deliver messages, until they are reset.
  await hostOutput(
    'node1',
    'iptables -w -I LAB_OUT -p tcp --dport 2380 -j ACCEPT; iptables -w -I LAB_OUT -p tcp --dport 2380 ! --tcp-flags RST RST -j REJECT --reject-with tcp-reset',
  )
  const critical = rules.findLast(({ alert }) => alert === 'etcdPeerLinkDown')?.expr ?? ''
  await expect.poll(() => query(critical), patiently).toHaveLength(2)
  await healPorts('node1')
  await expect.poll(() => links('[30s]'), patiently).toEqual([])
})

test('elections, a stopped member and quorum loss', long, async () => {
  const { site, expectOnly, expectAlerts } = await watched({
    settings: { 'listen-metrics-urls': 'http://0.0.0.0:2381' },
  })
  await expectOnly()
  // Only the leader accepts the command, so the role goes round.
  for (const [index, host] of [...hosts, ...hosts, ...hosts].entries())
    await hostOutput(
      host,
      `etcdctl move-leader $(etcdctl member list | grep ${hosts[(index + 1) % 3]} | cut -d, -f1) || :`,
    )
  await expectOnly('etcdHighNumberOfLeaderChanges')
  await hostOutput('node3', 'systemctl stop etcd')
  await expectOnly('etcdHighNumberOfLeaderChanges', 'etcdMembersDown')
  await hostOutput('node2', 'systemctl stop etcd')
  await expectAlerts(['etcdInsufficientMembers', 'etcdNoLeader node1'])
  const post = await gatewayOf(site)
  await Promise.allSettled(Array.from({ length: 300 }, () => post('kv/put', { key: 'a2V5' })))
  await expectAlerts(['etcdHighNumberOfFailedProposals node1'], '[30s]')
})

test('a slow disk and a slow peer', long, async ({ skip }) => {
  const { site, query, alerts, expectAlerts } = await watched({ settings: { metrics: 'extensive' } })
  await expect.poll(() => alerts('[10s]'), patiently).toEqual([])
  const ofFastDisk = async (): Promise<string[]> =>
    (await alerts('[10s]')).filter((name) => name.endsWith('Durations node2'))
  const free = (await throttleDisk('node1', 5)) ?? skip(cannotThrottle)
  const ofDisk = ['etcdHighFsyncDurations node1', 'etcdHighCommitDurations node1', 'etcdGRPCRequestsSlow node1']
  await whileWriting(site, () => expectAlerts(ofDisk)).finally(free)
  await whileWriting(site, async () => {
    await expect
      .poll(
        () => query('increase(etcd_disk_backend_commit_duration_seconds_count{member="node2"}[10s]) > 10'),
        patiently,
      )
      .not.toEqual([])
    await expect.poll(ofFastDisk, patiently).toEqual([])
  })
  // Not every kernel can delay packets, so the peer itself answers late.
  const stutter = 'while systemctl kill -s STOP etcd; do sleep 1.7; systemctl kill -s CONT etcd; sleep 0.1; done'
  await hostOutput(
    'node3',
    `systemd-run -p RuntimeMaxSec=160 -p 'ExecStopPost=systemctl kill -s CONT etcd' -u stutter sh -c '${stutter}'`,
  )
  await expectAlerts(['etcdMemberCommunicationSlow node1'])
  await hostOutput('node3', 'systemctl stop stutter')
})
