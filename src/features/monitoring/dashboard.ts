import { createHash } from 'node:crypto'

import { quorumOf } from '#etcd/quorum.ts'
import { quotaOf } from '#etcd/quota.ts'
import type { Cluster } from '#inventory/model.ts'
import { limitsMs } from '#observe/disk/latency.ts'
import { queriesOf } from './queries.ts'

/** Returns Grafana's JSON model. The data source is a variable, so importing or provisioning it needs no edit. */
export function dashboardOf(cluster: Cluster) {
  const datasource = { type: 'prometheus', uid: '${datasource}' }
  return {
    // A new import replaces the old one. Grafana allows 40 characters.
    uid: `etcd-deploy-${createHash('sha256').update(cluster.name).digest('hex').slice(0, 12)}`,
    title: `etcd ${cluster.name}`,
    tags: ['etcd'],
    schemaVersion: 36,
    time: { from: 'now-6h', to: 'now' },
    refresh: '1m',
    graphTooltip: 1,
    templating: { list: [{ name: 'datasource', label: 'Data source', type: 'datasource', query: 'prometheus' }] },
    panels: panelsOf(cluster).map(({ title, unit, series, limit }, index) => ({
      id: index + 1,
      type: 'timeseries',
      title,
      datasource,
      gridPos: { x: (index % 3) * 8, y: Math.floor(index / 3) * 8, w: 8, h: 8 },
      fieldConfig: { defaults: { unit, min: 0, ...(limit !== undefined && limitLine(limit)) }, overrides: [] },
      targets: Object.entries(series).map(([legendFormat, expr], place) => ({
        refId: String.fromCodePoint(65 + place),
        datasource,
        expr,
        legendFormat,
      })),
    })),
  }
}

interface Panel {
  title: string
  unit: 'none' | 's' | 'bytes' | 'binBps' | 'ops' | 'percentunit'
  /** Queries by their legends. */
  series: Record<string, string>
  limit?: number
}

/** Leaves out the panels that would stay empty for this cluster. */
function panelsOf(cluster: Cluster): Panel[] {
  const { nodes, tls, backup } = cluster
  const { of, fsync, commit, roundTrip, size, inUse, quota, requests, failedRequests, certificateLeft, lastBackup } =
    queriesOf(cluster)
  const rate = (counter: string): string => `sum by (member) (rate(${of(counter)}[5m]))`
  const hasQuota = nodes.some(({ settings }) => quotaOf(settings['quota-backend-bytes']) !== Infinity)
  const panels: (Panel | false)[] = [
    {
      title: 'Members',
      unit: 'none',
      series: { answer: `sum(${of('up')})`, 'know a leader': `sum(${of('etcd_server_has_leader')})` },
      limit: quorumOf(nodes.length),
    },
    byMember('Leader', 'none', of('etcd_server_is_leader')),
    { title: 'Alarms', unit: 'none', series: { '{{alarm}}': of('etcd_deploy_alarm') } },
    { ...byMember('Log: fsync, 99th percentile', 's', fsync), limit: limitsMs.fsync / 1000 },
    { ...byMember('Database: commit, 99th percentile', 's', commit), limit: limitsMs.commit / 1000 },
    nodes.length > 1 && {
      title: 'Round trips, 99th percentile',
      unit: 's',
      series: { '{{member}} to {{To}}': roundTrip },
    },
    { title: 'Database', unit: 'bytes', series: { '{{member}} file': size, '{{member}} in use': inUse } },
    hasQuota && { ...byMember('Share of the quota', 'percentunit', `${size} / ${quota}`), limit: 1 },
    byMember('Keys', 'none', of('etcd_debugging_mvcc_keys_total')),
    {
      title: 'Requests',
      unit: 'ops',
      series: { all: `sum(${requests})`, failed: `sum(${failedRequests}) or 0 * sum(${requests})` },
    },
    {
      title: 'Proposals',
      unit: 'ops',
      series: {
        '{{member}} applied': rate('etcd_server_proposals_applied_total'),
        '{{member}} failed': rate('etcd_server_proposals_failed_total'),
      },
    },
    byMember('Watchers', 'none', of('etcd_debugging_mvcc_watcher_total')),
    byMember('Sent to clients', 'binBps', rate('etcd_network_client_grpc_sent_bytes_total')),
    byMember('CPUs in use', 'none', rate('process_cpu_seconds_total')),
    byMember('Memory', 'bytes', of('process_resident_memory_bytes')),
    tls.mode !== 'off' && {
      title: 'Certificates: time left',
      unit: 's',
      series: { '{{member}} {{use}}': certificateLeft },
    },
    backup !== undefined && {
      title: 'Backups: age',
      unit: 's',
      series: Object.fromEntries(
        (['saved', 'tested'] as const).map((kind) => [kind, `time() - (${lastBackup(kind)} > 0)`]),
      ),
    },
  ]
  return panels.filter((panel) => panel !== false)
}

function byMember(title: string, unit: Panel['unit'], query: string): Panel {
  return { title, unit, series: { '{{member}}': query } }
}

function limitLine(value: number): object {
  const steps = [
    { color: 'green', value: null },
    { color: 'red', value },
  ]
  return { thresholds: { mode: 'absolute', steps }, custom: { thresholdsStyle: { mode: 'line' } } }
}
