import { expect, test } from 'vitest'

import { hostOutput } from '../../lab/lab.ts'
import { postponeTimer } from '../support/backups.ts'
import { openGateway } from '../support/gateway.ts'
import { expectDone } from '../support/run-events.ts'
import { patiently } from './prometheus.ts'
import { hosts, watchedCluster } from './watched-cluster.ts'
import { whileWriting } from './writes.ts'

test(
  'the dashboard, and the alerts of backups, certificates, a full database and alarms',
  { timeout: 480_000 },
  async ({ skip }) => {
    const backup = { every: '6h', test: '7d', copyWith: ['true', '{file}'], keep: { last: 1, daily: 0, weekly: 0 } }
    const { site, cron, publish, query, rules, panels, alerts, expectOnly, expectAlerts } = await watchedCluster(skip, {
      metricsPort: 2381,
      backup,
      settings: { 'quota-backend-bytes': '128MiB' },
    })
    await Promise.all(hosts.map((host) => postponeTimer(host)))
    await expectOnly()
    // From here on, the new cluster's grace for its first backup and test is over.
    for (const rule of rules) rule.expr = rule.expr.replaceAll(/ offset \d+s/g, '')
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

    // Cancelled watches are no failed requests.
    await hostOutput('node1', 'for i in 1 2 3; do timeout 3 etcdctl watch key & done; wait')
    await expect
      .poll(() => query('grpc_server_handled_total{grpc_method="Watch", grpc_code!="OK"} > 0'), patiently)
      .not.toEqual([])
    await expectOnly()
    for (const panel of panels) await expect.poll(() => query(panel), { ...patiently, message: panel }).not.toEqual([])

    await hostOutput('node1', "sed -i -E 's/^(time|tested)=..../\\1=2020/' /var/backups/etcd/*/*.info")
    await cron()
    await expectOnly('etcdBackupNotCopied', 'etcdBackupNotTested', 'etcdBackupTooOld')
    site.edit({
      backup: false,
      tls: { leafDays: 5, clients: { app: { cn: 'app', deliver: { to: ['node2'], directory: '/etc/app/tls' } } } },
    })
    await expectDone(site.run('up'))
    await hostOutput('node1', `test ! -e ${file}`)
    await expectDone(site.run('rotate-certs --yes'))
    await cron()
    // The rules are still those of the inventory with backups.
    const expectOfCron = (...names: string[]) =>
      expect
        .poll(async () => (await alerts()).filter((name) => /Backup|Certificate|Status/.test(name)), patiently)
        .toEqual(['etcdBackupMetricsMissing', ...names])
    await expectOfCron(...hosts.map((host) => `etcdCertificateExpiring ${host}`))
    expect(await query('{__name__=~".*expiry.*", use="client app"}')).toMatchObject([{ member: 'node2' }])
    await hostOutput('node2', 'rm /etc/app/tls/app.crt')
    await cron()
    await expectAlerts(['etcdCertificateNotDelivered node2'])
    await publish('etcd', '')
    await expectOfCron('etcdStatusMetricsMissing')

    const post = await openGateway(site)
    const value = Buffer.alloc(2 ** 20).toString('base64')
    await expect.poll(() => post('kv/put', { key: 'a2V5', value }), { ...patiently, interval: 1 }).toBe(429)
    await cron()
    await whileWriting(site, () =>
      expectAlerts([
        'etcdAlarmNoSpace',
        'etcdClusterUnhealthy',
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
  },
)
