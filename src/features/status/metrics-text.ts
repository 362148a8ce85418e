import type { ClusterStatus } from './model.ts'

/** The facts for which etcd has no metrics, in the text format of Prometheus. A value that could not be read has no line. */
export function metricsText(clusters: readonly ClusterStatus[]): string {
  return families
    .flatMap(({ name, help, samples }) => {
      const lines = clusters.flatMap((status) =>
        samples(status).map(
          ([labels, value]) => [labelsText({ etcd_cluster: status.cluster, ...labels }), value] as const,
        ),
      )
      // Prometheus rejects a series that occurs twice. Of two certificates, the one that expires first stays.
      const distinct = new Map(lines.toSorted(([one, a], [other, b]) => one.localeCompare(other) || b - a))
      if (distinct.size === 0) return []
      const values = [...distinct].map(([labels, value]) => `${name}{${labels}} ${value}\n`)
      return [`# HELP ${name} ${help}\n# TYPE ${name} gauge\n`, ...values]
    })
    .join('')
}

type Sample = [labels: Record<string, string>, value: number]

const families: readonly { name: string; help: string; samples: (status: ClusterStatus) => Sample[] }[] = [
  {
    name: 'etcd_deploy_status_timestamp_seconds',
    help: 'When etcd-deploy has read the cluster.',
    samples: ({ time }) => [[{}, seconds(time)]],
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
    name: 'etcd_deploy_certificate_expiry_timestamp_seconds',
    help: 'When the certificate expires.',
    samples: ({ members, certificatesDue, deliveries = [], clientCertificates = [] }) =>
      [
        ...members.flatMap(({ name, certificates }) => certificates.map((each) => ({ ...each, host: name }))),
        ...certificatesDue,
        ...deliveries.map((each) => ({ ...each, use: `client ${each.client}` })),
        ...clientCertificates.map((each) => ({ ...each, host: 'its machines', use: `client ${each.client}` })),
      ].flatMap(({ host, use, notAfter }): Sample[] =>
        notAfter === null ? [] : [[{ member: host, use }, seconds(notAfter)]],
      ),
  },
  {
    name: 'etcd_deploy_certificate_delivered',
    help: '0 if the machine of a client does not answer, lacks its present files, or has not reloaded them.',
    samples: ({ deliveries = [] }) =>
      deliveries.map(({ host, client, notAfter, differs }) => [
        { member: host, use: `client ${client}` },
        Number(notAfter !== null && differs === null),
      ]),
  },
  {
    name: 'etcd_deploy_backup_timestamp_seconds',
    help: 'The time of the newest saved backup, of the newest copied one, and of the last restore test; 0 for never.',
    samples: ({ backups }) =>
      backups === null
        ? []
        : Object.entries({ saved: backups.newest, copied: backups.copied, tested: backups.tested }).map(
            ([kind, found]) => [{ kind }, found === null ? 0 : seconds(found.time)],
          ),
  },
]

function seconds(time: string): number {
  return Math.floor(Date.parse(time) / 1000)
}

function labelsText(labels: Sample[0]): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}="${value.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`)
    .join(',')
}
