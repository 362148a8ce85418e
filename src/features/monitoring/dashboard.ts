import { createHash } from 'node:crypto'

import { quorumOf } from '#etcd/quorum.ts'
import { quotaOf } from '#etcd/quota.ts'
import type { Cluster } from '#inventory/model.ts'
import { limitsMs } from '#observe/disk/latency.ts'
import { queriesOf } from './queries.ts'

/** Builds the cluster's Grafana dashboard as JSON. Its data source is a variable, so importing it needs no edit. */
export function dashboardOf(cluster: Cluster) {
  const datasource = { type: 'prometheus', uid: '${datasource}' }
  return {
    // The ID is stable, so that a new import replaces the old dashboard. It is a hash, as Grafana allows only 40
    // characters.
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
      // Three panels in a row, as Grafana's grid has 24 columns.
      gridPos: { x: (index % 3) * 8, y: Math.floor(index / 3) * 8, w: 8, h: 8 },
      fieldConfig: { defaults: { unit, min: 0, ...(limit !== undefined && limitLine(limit)) }, overrides: [] },
      targets: Object.entries(series).map(([legendFormat, expr], index) => ({
        refId: String.fromCodePoint(65 + index), // A, B, C…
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
  /** The value at which a red line is drawn. */
  limit?: number
}

/** Leaves out the panels that would stay empty for this cluster. */
function panelsOf(cluster: Cluster): Panel[] {
  const { nodes, tls, backup } = cluster
  const {
    of: metric,
    fsync,
    commit,
    roundTrip,
    size,
    inUse,
    quota,
    requests,
    failedRequests,
    certificateLeft,
    lastBackup,
  } = queriesOf(cluster)
  const rate = (counter: string): string => `sum by (member) (rate(${metric(counter)}[5m]))`
  const hasQuota = nodes.some(({ settings }) => quotaOf(settings['quota-backend-bytes']) !== Infinity)
  const panels: (Panel | false)[] = [
    {
      title: 'Members',
      unit: 'none',
      series: { answer: `sum(${metric('up')})`, 'know a leader': `sum(${metric('etcd_server_has_leader')})` },
      limit: quorumOf(nodes.length),
    },
    byMember('Leader', 'none', metric('etcd_server_is_leader')),
    { title: 'Alarms', unit: 'none', series: { '{{alarm}}': metric('etcd_deploy_alarm') } },
    { ...byMember('Log: fsync, 99th percentile', 's', fsync), limit: limitsMs.fsync / 1000 },
    { ...byMember('Database: commit, 99th percentile', 's', commit), limit: limitsMs.commit / 1000 },
    nodes.length > 1 && {
      title: 'Round trips, 99th percentile',
      unit: 's',
      series: { '{{member}} to {{To}}': roundTrip },
    },
    { title: 'Database', unit: 'bytes', series: { '{{member}} file': size, '{{member}} in use': inUse } },
    hasQuota && { ...byMember('Share of the quota', 'percentunit', `${size} / ${quota}`), limit: 1 },
    byMember('Keys', 'none', metric('etcd_debugging_mvcc_keys_total')),
    {
      title: 'Requests',
      unit: 'ops',
      // Without any failed request, the first sum has no value. `or 0 * …` then draws a zero.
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
    byMember('Watchers', 'none', metric('etcd_debugging_mvcc_watcher_total')),
    byMember('Sent to clients', 'binBps', rate('etcd_network_client_grpc_sent_bytes_total')),
    byMember('CPUs in use', 'none', rate('process_cpu_seconds_total')),
    byMember('Memory', 'bytes', metric('process_resident_memory_bytes')),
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
