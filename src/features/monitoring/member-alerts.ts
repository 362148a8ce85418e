import { suggest } from '#base/suggest.ts'
import { nearlyFull, quotaOf } from '#etcd/quota.ts'
import { timingOf } from '#etcd/releases/setting-rules.ts'
import type { Cluster } from '#inventory/model.ts'
import { limitsMs } from '#observe/disk/latency.ts'
import { bytesText } from '#ui/units.ts'
import { duration, member, share, type Alert } from './alert.ts'
import { queriesOf } from './queries.ts'

/**
 * The Prometheus alerts on etcd's own metrics. Except for etcdPeerLinkDown, they follow the monitoring mixin of the
 * etcd authors (etcd-io/etcd, contrib/mixin, Apache-2.0) and keep its names, so that its runbooks apply.
 *
 * `warning` and `critical` are pairs of a PromQL condition and how long it must hold. `of(metric)` selects a metric of
 * this cluster. `member`, `share` and `duration` are Prometheus templates for the member's name and the value.
 */
export function memberAlerts(cluster: Cluster): Alert[] {
  return [
    ...quorumAlerts(cluster),
    linkAlert(cluster),
    ...requestAlerts(cluster),
    ...latencyAlerts(cluster),
    ...spaceAlerts(cluster),
  ]
}

function findTheCause(): string {
  return `Find the cause: ${suggest`status`}`
}
function findOutWhy(): string {
  return `Find out why: ${suggest`diagnose`}`
}

function quorumAlerts(cluster: Cluster): Alert[] {
  const { of } = queriesOf(cluster)
  const unreached = `sum by (etcd_cluster, job, To) (rate(${of('etcd_network_peer_sent_failures_total')}[2m])) > 0.01`
  // A held member is down on purpose. It still counts for the alerts about the quorum.
  const held = of('etcd_deploy_member_held')
  return [
    {
      name: 'etcdMembersDown',
      summary: '{{ $value }} of the members cannot be reached by Prometheus or by their peers',
      next: findTheCause(),
      // Each restart causes failures, which stay in the rate for two minutes. A rolling restart thus looks like one
      // long outage, so wait 20 minutes.
      warning: [overall('count', `${unreached} unless on (To) ${copyLabel(held, 'member_id', 'To')}`), '20m'],
      // With the intervals of scrapes and evaluations, this fires within five minutes.
      critical: [overall('count', `${of('up')} == 0 unless on (member) ${held}`), '3m'],
    },
    {
      name: 'etcdInsufficientMembers',
      summary: 'too few members answer for a quorum: {{ $value }}',
      next: `${findTheCause()}. If their data is lost: ${suggest`recover`}`,
      critical: [`${overall('sum', of('up'))} <= ${overall('count', of('up'))} / 2`, '3m'],
    },
    {
      name: 'etcdNoLeader',
      summary: `${member} knows no leader and takes no writes`,
      next: findTheCause(),
      critical: [`${of('etcd_server_has_leader')} == 0`, '1m'],
    },
    {
      name: 'etcdHighNumberOfLeaderChanges',
      summary: 'the leader has changed {{ $value | printf "%.0f" }} times in 15 minutes',
      next: findOutWhy(),
      warning: [`${overall('max', `increase(${of('etcd_server_leader_changes_seen_total')}[15m])`)} >= 4`, '5m'],
    },
  ]
}

/** Aggregates over all members of the cluster. */
function overall(operator: string, query: string): string {
  return `${operator} by (etcd_cluster, job) (${query})`
}

/**
 * Detects that one running member cannot connect to another. Each member probes each peer on two connections, every 30
 * s normally and every 5 s while that fails (rafthttp/probing_status.go). So a high rate of probes reveals a broken
 * link.
 *
 * `etcd_network_active_peers` only decides the severity. Alone it is unreliable: it stays 0 after a short break, and 1
 * while an old connection outlives a new firewall rule.
 */
function linkAlert(cluster: Cluster): Alert {
  const { of } = queriesOf(cluster)
  // The threshold lies between the 0.07 probes a second of a working link and the 0.4 of a broken one.
  const failing = `rate(${of('etcd_network_peer_round_trip_time_seconds_count')}[2m]) > 0.15`
  const active = copyLabel(`min_over_time(${of('etcd_network_active_peers')}[2m]) > 0`, 'Remote', 'To')
  const running = copyLabel(copyLabel(of('etcd_server_id'), 'server_id', 'To'), 'member', 'peer')
  // Keeps only the links to peers that Prometheus can scrape, and adds the peer's name as a label.
  const ofRunningPeer = (links: string): string => `(${links}) * on (job, To) group_left (peer) ${running}`
  return {
    name: 'etcdPeerLinkDown',
    summary: `${member} cannot connect to {{ $labels.peer }}, although both run`,
    next: `A firewall or a certificate may block only this direction. ${findTheCause()}`,
    warning: [ofRunningPeer(failing), '5m'],
    critical: [ofRunningPeer(`${failing} unless on (instance, To) ${active}`), '5m'],
  }
}

function copyLabel(query: string, from: string, to: string): string {
  return `label_replace(${query}, "${to}", "$1", "${from}", "(.*)")`
}

function requestAlerts(cluster: Cluster): Alert[] {
  const { of, p99, requests, failedRequests } = queriesOf(cluster)
  const failed = `sum without (grpc_code) (${failedRequests}) / sum without (grpc_code) (${requests})`
  const noMaintenance = 'grpc_method!~"Defragment|Compact|Hash|HashKV|MoveLeader"'
  return [
    {
      name: 'etcdHighNumberOfFailedGRPCRequests',
      summary: `${share} of the {{ $labels.grpc_method }} requests fail on ${member}`,
      next: findTheCause(),
      warning: [`${failed} > 0.01`, '10m'],
      critical: [`${failed} > 0.05`, '5m'],
    },
    {
      name: 'etcdGRPCRequestsSlow',
      summary: `the slowest 1% of the {{ $labels.grpc_method }} requests take over ${duration} on ${member}`,
      next: findOutWhy(),
      critical: [
        `${p99('grpc_server_handling', 'grpc_type="unary"', noMaintenance)} > ${electionS(cluster) / 4}`,
        '10m',
      ],
    },
    {
      name: 'etcdHighNumberOfFailedProposals',
      summary: `{{ $value | printf "%.0f" }} writes a second through ${member} are not committed`,
      next: findTheCause(),
      warning: [`rate(${of('etcd_server_proposals_failed_total')}[15m]) > 5`, '15m'],
    },
  ]
}

function latencyAlerts(cluster: Cluster): Alert[] {
  const { fsync, commit, roundTrip } = queriesOf(cluster)
  const timeoutS = electionS(cluster)
  return [
    {
      name: 'etcdMemberCommunicationSlow',
      summary: `round trips from ${member} to member {{ $labels.To }} take up to ${duration}`,
      next: `The election timeout of ${timeoutS} s should cover ten of them. ${findOutWhy()}`,
      // Warn at a quarter of the election timeout, not a tenth, because the histogram's buckets can double a value.
      warning: [`${roundTrip} > ${timeoutS / 4}`, '10m'],
    },
    {
      name: 'etcdHighFsyncDurations',
      summary: `the slowest 1% of the writes to the log take over ${duration} on ${member}`,
      next: `etcd needs less than ${limitsMs.fsync} ms, and a leader that waits ${timeoutS} s loses its role. ${findOutWhy()}`,
      warning: [`${fsync} > ${limitsMs.fsync / 1000}`, '10m'],
      critical: [`${fsync} > ${timeoutS / 2}`, '10m'],
    },
    {
      name: 'etcdHighCommitDurations',
      summary: `the slowest 1% of the writes to the database take over ${duration} on ${member}`,
      next: `etcd needs less than ${limitsMs.commit} ms. ${findOutWhy()}`,
      warning: [`${commit} > ${limitsMs.commit / 1000}`, '10m'],
    },
  ]
}

function electionS({ nodes }: Cluster): number {
  return Math.min(...nodes.map(({ settings }) => timingOf(settings).electionMs)) / 1000
}

function spaceAlerts(cluster: Cluster): Alert[] {
  const { size, inUse, quota } = queriesOf(cluster)
  const bytes = Math.min(...cluster.nodes.map(({ settings }) => quotaOf(settings['quota-backend-bytes']) ?? Infinity))
  const stops = `Writes stop at ${bytes === Infinity ? 'the quota' : bytesText(bytes)}.`
  return [
    {
      name: 'etcdDatabaseQuotaLowSpace',
      summary: `the database of ${member} fills ${share} of its quota`,
      next: `${stops} Shrink it: ${suggest`space --reclaim`}`,
      warning: [`${size} / ${quota} > ${nearlyFull}`, '10m'],
      critical: [`${size} / ${quota} > 0.95`, '10m'],
    },
    {
      name: 'etcdExcessiveDatabaseGrowth',
      summary: `at this rate, the database of ${member} reaches its quota within four hours`,
      next: `${stops} See which keys grow: ${suggest`space --keys`}`,
      // The first minutes of a new cluster predict nothing.
      warning: [`predict_linear(${size}[4h], 4 * 3600) > ${quota} and ${size} > ${quota} / 10`, '10m'],
    },
    {
      name: 'etcdDatabaseHighFragmentationRatio',
      summary: `${member} uses only ${share} of its database file`,
      next: `Shrink it: ${suggest`space --reclaim`}`,
      warning: [`${inUse} / ${size} < 0.5 and ${size} - ${inUse} > 100 * 2^20`, '10m'],
    },
  ]
}
