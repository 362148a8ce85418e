import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'
import { stringify } from 'yaml'

import { newSite } from '../support/site.ts'
import { prometheusPackages, promtool, writeMonitoring } from './prometheus.ts'

/** Values by series, one for each minute: `5` stays, `0+60` grows. */
type Series = Record<string, string>

const between = (name: string, fromS: number, toS: number, labels = ''): Series => ({
  [`${name}_seconds_bucket{le="${fromS}"${labels}}`]: '0',
  [`${name}_seconds_bucket{le="${toS}"${labels}}`]: '0+60',
  [`${name}_seconds_bucket{le="+Inf"${labels}}`]: '0+60',
})
const requests = (type: string, percent: number): Series => ({
  [`grpc_server_handled_total{grpc_type="${type}",grpc_code="OK"}`]: `0+${100 - percent}`,
  [`grpc_server_handled_total{grpc_type="${type}",grpc_code="Unavailable"}`]: `0+${percent}`,
})
const database = (size: string, quota = '1e9'): Series => ({
  'etcd_mvcc_db_total_size_in_bytes{}': size,
  'etcd_mvcc_db_total_size_in_use_in_bytes{}': '1e6',
  'etcd_server_quota_backend_bytes{}': quota,
})
const link = (probes: number, active: string, running = 'b'): Series => ({
  'etcd_network_peer_round_trip_time_seconds_count{To="b"}': `0+${probes}`,
  'etcd_network_active_peers{Remote="b"}': active,
  [`etcd_server_id{server_id="${running}",member="node2"}`]: '1',
})
const journal = (kind: string, values: string): Series => ({
  [`etcd_deploy_host_journal_timestamp_seconds{kind="${kind}",member="a"}`]: values,
})
const up = (...values: string[]): Series =>
  Object.fromEntries(values.map((value, index) => [`up{member="${index}"}`, value]))
const unreached: Series = { ...up('1'), 'etcd_network_peer_sent_failures_total{To="b"}': '0+60' }
const held: Series = { 'etcd_deploy_member_held{member="2",member_id="b"}': '1' }
const verdict = (codes: string): Series => ({ 'etcd_deploy_status_exit_code{}': codes })
const cron = (time: string, rest = verdict('0')): Series => ({
  'etcd_deploy_status_timestamp_seconds{}': time,
  'etcd_deploy_alarm{}': '0',
  ...rest,
})
const expiry = (days: number, use = 'client app'): Series => ({
  [`etcd_deploy_certificate_expiry_timestamp_seconds{use="${use}"}`]: String(days * 86_400),
})
const ofLifetime = (lifeDays: number, leftDays: number): Series => ({
  'etcd_deploy_certificate_expiry_timestamp_seconds{use="peer",member="a"}': String(leftDays * 86_400),
  'etcd_deploy_certificate_lifetime_seconds{use="peer"}': String(lifeDays * 86_400),
})
const maintained = (time: string): Series => ({
  'etcd_deploy_status_timestamp_seconds{}': '0+60',
  'etcd_deploy_maintain_timestamp_seconds{}': time,
  'etcd_deploy_maintain_interval_seconds{}': '600',
})
const zone = (now: string, placement: string): Series => ({
  'etcd_deploy_zone_survives_loss{etcd_zone="a"}': now,
  'etcd_deploy_zone_placement_survives_loss{etcd_zone="a"}': placement,
})
const backup = (kind: string, time = '0'): Series => ({
  [`etcd_deploy_backup_timestamp_seconds{kind="${kind}"}`]: time,
})
/** The series begins in this minute. */
const from = (minute: number, value: string): string => `${'_ '.repeat(minute)}${value}`
const fsync = 'etcd_disk_wal_fsync_duration'
const commit = 'etcd_disk_backend_commit_duration'
const roundTrip = 'etcd_network_peer_round_trip_time'
const unary = ',grpc_type="unary"'

/** The rule, the minute from which it fires, series that cause it, and series that never do. A rate needs one minute more. */
const cases: [rule: string, minute: number, firing: Series, ...quiet: Series[]][] = [
  ['etcdMembersDown critical', 3, up('1', '1', '0'), up('1', '1', '1'), { ...up('1', '1', '0'), ...held }],
  ['etcdMembersDown critical', 3, { ...up('0', '1', '1'), ...held }],
  ['etcdMembersDown warning', 21, unreached, { ...unreached, ...held }],
  ['etcdInsufficientMembers critical', 3, up('1', '1', '0', '0'), up('1', '1', '0')],
  ['etcdNoLeader critical', 1, { 'etcd_server_has_leader{}': '0' }, { 'etcd_server_has_leader{}': '1' }],
  [
    'etcdHighNumberOfLeaderChanges warning',
    9,
    { 'etcd_server_leader_changes_seen_total{}': '0+1' },
    { 'etcd_server_leader_changes_seen_total{}': '9' },
  ],
  ['etcdPeerLinkDown warning', 6, link(24, '1'), link(4, '0'), link(24, '0', 'c')],
  ['etcdPeerLinkDown critical', 6, link(24, '0'), link(4, '0'), link(24, '1'), link(24, '0', 'c')],
  ['etcdHighNumberOfFailedGRPCRequests warning', 11, requests('unary', 2), requests('bidi_stream', 100)],
  ['etcdHighNumberOfFailedGRPCRequests critical', 6, requests('unary', 6), requests('unary', 2)],
  [
    'etcdGRPCRequestsSlow critical',
    11,
    between('grpc_server_handling', 0.5, 1, unary),
    between('grpc_server_handling', 0.5, 1, `${unary},grpc_method="Defragment"`),
  ],
  [
    'etcdHighNumberOfFailedProposals warning',
    23,
    { 'etcd_server_proposals_failed_total{}': '0+600' },
    { 'etcd_server_proposals_failed_total{}': '0+60' },
  ],
  ['etcdMemberCommunicationSlow warning', 11, between(roundTrip, 0.4, 0.8), between(roundTrip, 0.2, 0.4)],
  ['etcdHighFsyncDurations warning', 11, between(fsync, 0.008, 0.016), between(fsync, 0.004, 0.008)],
  ['etcdHighFsyncDurations critical', 11, between(fsync, 1.024, 2.048), between(fsync, 0.256, 0.512)],
  ['etcdHighCommitDurations warning', 11, between(commit, 0.016, 0.032), between(commit, 0.008, 0.016)],
  ['etcdDatabaseQuotaLowSpace warning', 10, database('81e7'), database('79e7')],
  ['etcdDatabaseQuotaLowSpace critical', 10, database('96e7'), database('94e7')],
  ['etcdExcessiveDatabaseGrowth warning', 11, database('2e8+1e7'), database('2e8+1e5'), database('2e8+1e7', '-1')],
  ['etcdDatabaseHighFragmentationRatio warning', 10, database('2e8'), database('1e7')],
  ['etcdClusterUnhealthy critical', 3, verdict('1'), verdict('0'), verdict('4')],
  ['etcdClusterUnhealthy warning', 5, verdict('4'), verdict('0')],
  ['etcdClusterUnhealthy warning', 5, verdict('1 1 4 4 1 1 4')],
  ['etcdAlarmNoSpace critical', 2, { 'etcd_deploy_alarm{alarm="NOSPACE"}': '0 0 1' }],
  ['etcdAlarmCorrupt critical', 2, { 'etcd_deploy_alarm{alarm="CORRUPT"}': '0 0 1' }],
  ['etcdCertificateExpiring warning', 10, expiry(20), expiry(29)],
  ['etcdCertificateExpiring critical', 10, expiry(6), expiry(8)],
  ['etcdCertificateExpiring warning', 10, ofLifetime(1, 0.24), ofLifetime(1, 0.3), ofLifetime(365, 22)],
  ['etcdCertificateExpiring critical', 10, ofLifetime(1, 0.08), ofLifetime(1, 0.2)],
  ['etcdCertificateExpiring warning', 10, expiry(364, 'CA'), expiry(366, 'CA')],
  ['etcdCertificateExpiring warning', 10, expiry(364, 'server'), expiry(366, 'server')],
  ['etcdCertificateExpiring warning', 10, ofLifetime(3650, 364), ofLifetime(3650, 366), ofLifetime(730, 364)],
  ['etcdZoneUnreachable critical', 5, { 'etcd_deploy_zone_unreachable{etcd_zone="a"}': '0 0 1' }],
  ['etcdZoneLossNotSurvived warning', 17, zone('1 1 0', '1'), zone('1', '1'), zone('0', '0')],
  ['etcdMaintainStopped warning', 32, maintained('0'), maintained('0+60')],
  ['etcdMaintainTooSlow warning', 12, { 'etcd_deploy_maintain_too_slow{}': '0 0 1' }],
  ['etcdMaintainFailed warning', 12, { 'etcd_deploy_maintain_failed{}': '0 0 1' }],
  ['etcdCertificateNotDelivered warning', 62, { 'etcd_deploy_certificate_delivered{}': '1 1 0' }],
  ['etcdStatusMetricsMissing warning', 30, cron('0'), cron('0+60')],
  ['etcdStatusMetricsMissing warning', 15, cron('0+60', {})],
  ['etcdStatusMetricsMissing warning', 15, cron('86400')],
  ['etcdStatusMetricsMissing warning', 15, up('1')],
  [
    'etcdBackupTooOld critical',
    51,
    backup('saved'),
    { ...backup('saved'), 'etcd_deploy_host_backup_timestamp_seconds{kind="saved",member="a"}': '0+60' },
  ],
  [
    'etcdBackupTooOld critical',
    51,
    { ...backup('saved'), 'etcd_deploy_host_backup_timestamp_seconds{kind="saved",member="a"}': '2592000' },
  ],
  // A new cluster has twice the interval for its first backup. An old backup has no such grace.
  ['etcdBackupTooOld critical', 90, backup('saved', from(40, '0'))],
  ['etcdBackupTooOld critical', 70, backup('saved', from(40, '1'))],
  ['etcdBackupMetricsMissing warning', 30, up('1'), backup('saved')],
  ['etcdBackupNotCopied warning', 51, backup('copied')],
  ['etcdJournalLags warning', 16, journal('saved', '0'), journal('saved', '0+60')],
  ['etcdJournalNotCopied warning', 16, journal('copied', '0'), journal('copied', '0+60')],
  ['etcdBackupNotTested warning', 141, backup('tested'), backup('tested', '0+60')],
]

test('every rule fires after its duration, and not before', async ({ skip }) => {
  const packages = await prometheusPackages()
  if ('reason' in packages) skip(packages.reason)
  const site = await newSite({
    nodes: ['node1', 'node2', 'node3'],
    tls: { mode: 'off' },
    settings: { 'election-timeout': '2s' },
    backup: { every: '10m', test: '10m', journal: '1m', copyWith: ['true', '{file}'] },
  })
  onTestFinished(() => site.remove())
  const nodes = Object.entries(site.inventory.nodes).map(([name, node]) => [name, { ...node, zone: `at-${name}` }])
  site.edit({ nodes: Object.fromEntries(nodes) })
  const { out, rules } = await writeMonitoring(site)
  expect(new Set(cases.map(([rule]) => rule))).toEqual(
    new Set(rules.map(({ alert, labels }) => `${alert} ${labels.severity}`)),
  )
  const tests = cases.flatMap(([rule, minute, firing, ...quiet]) => [
    ruleTest(rule, firing, { [minute - 1]: 0, [minute]: 1 }),
    ...quiet.map((series) => ruleTest(rule, series, { [minute + 10]: 0 })),
  ])
  writeFileSync(join(out, 'test.yml'), stringify({ rule_files: ['etcd-rules.yml'], tests }))
  await promtool(['test', 'rules', join(out, 'test.yml')])
})

function ruleTest(rule: string, input: Series, firingByMinute: Record<number, number>): object {
  const [name, severity] = rule.split(' ')
  return {
    interval: '1m',
    input_series: Object.entries(input).map(([series, values]) => ({
      series: series.replace('{', '{etcd_cluster="test",'),
      values: `${values}${values.includes('+') ? '' : '+0'}x160`,
    })),
    promql_expr_test: Object.entries(firingByMinute).map(([minute, value]) => ({
      expr: `count(ALERTS{alertname="${name}", severity="${severity}", alertstate="firing", etcd_cluster="test"}) or vector(0)`,
      eval_time: `${minute}m`,
      exp_samples: [{ labels: '{}', value }],
    })),
  }
}
