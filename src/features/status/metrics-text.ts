import { unixSeconds, type Metric, type MetricSample, type StatusSection } from '#session/status-section.ts'
import type { ClusterStatus } from './model.ts'

/** Formats the facts that etcd's metrics lack as Prometheus text. A value that could not be read gets no line. */
export function metricsText(clusters: readonly ClusterStatus[], sections: readonly StatusSection[]): string {
  return [...ownMetrics, expiryMetric(sections), ...sections.flatMap(({ metrics = [] }) => metrics)]
    .flatMap(({ name, help, samples }) => {
      const lines = clusters.flatMap((status) =>
        samples(status).map(
          ([labels, value]) => [labelsText({ etcd_cluster: status.cluster, ...labels }), value] as const,
        ),
      )
      // Prometheus rejects a series that occurs twice. The map keeps the last value, which this order makes the lowest:
      // of two certificates, the one that expires first.
      const distinct = new Map(lines.toSorted(([one, a], [other, b]) => one.localeCompare(other) || b - a))
      if (distinct.size === 0) return []
      const values = [...distinct].map(([labels, value]) => `${name}{${labels}} ${value}\n`)
      return [`# HELP ${name} ${help}\n# TYPE ${name} gauge\n`, ...values]
    })
    .join('')
}

const ownMetrics: readonly Metric<ClusterStatus>[] = [
  {
    name: 'etcd_deploy_status_timestamp_seconds',
    help: 'When etcd-deploy has read the cluster.',
    samples: ({ time }) => [[{}, unixSeconds(time)]],
  },
  {
    name: 'etcd_deploy_status_exit_code',
    help: 'The result of etcd-deploy status: 0 healthy, 1 broken, 4 needs attention.',
    samples: ({ exitCode }) => [[{}, exitCode]],
  },
  {
    name: 'etcd_deploy_alarm',
    help: '1 if the alarm is active, so that the cluster takes no writes.',
    samples: ({ alarms }) =>
      alarms === null
        ? []
        : ['NOSPACE', 'CORRUPT'].map((alarm) => [{ alarm }, Number(alarms.some(({ kind }) => kind === alarm))]),
  },
  {
    name: 'etcd_deploy_member_held',
    help: '1 while a person keeps the member stopped with stop --hold.',
    samples: ({ members }) =>
      members.flatMap(({ name, id, hold }): MetricSample[] =>
        hold ? [[{ member: name, member_id: id ?? '' }, 1]] : [],
      ),
  },
  zoneMetric('survives_loss', '1 if the cluster, as it is now, keeps its quorum without the zone.', 'survivesLoss'),
  zoneMetric('placement_survives_loss', '1 if it would with all voters healthy.', 'placementSurvivesLoss'),
  zoneMetric('unreachable', '1 if no host of the zone can be reached.', 'unreachable'),
]

function zoneMetric(
  name: string,
  help: string,
  key: 'survivesLoss' | 'placementSurvivesLoss' | 'unreachable',
): Metric<ClusterStatus> {
  return {
    name: `etcd_deploy_zone_${name}`,
    help,
    samples: ({ zones = [] }) => zones.map((zone) => [{ etcd_zone: zone.name }, Number(zone[key])]),
  }
}

function expiryMetric(sections: readonly StatusSection[]): Metric<ClusterStatus> {
  return {
    name: 'etcd_deploy_certificate_expiry_timestamp_seconds',
    help: 'When the certificate expires.',
    samples: (status) =>
      [
        ...status.members.flatMap(({ name, certificates }) => certificates.map((each) => ({ ...each, host: name }))),
        ...sections.flatMap((section) => section.expiries?.(status) ?? []),
      ].flatMap(({ host, use, notAfter }): MetricSample[] =>
        notAfter === null ? [] : [[{ member: host, use }, unixSeconds(notAfter)]],
      ),
  }
}

function labelsText(labels: MetricSample[0]): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}="${value.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`)
    .join(',')
}
