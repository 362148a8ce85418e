import { suggest } from '#base/suggest.ts'
import type { Cluster } from '#inventory/model.ts'
import { ageText } from '#ui/units.ts'
import { duration, member, type Alert } from './alert.ts'
import { journalAlerts } from './journal-alerts.ts'
import { queriesOf, type BackupKind } from './queries.ts'

/**
 * The Prometheus alerts for the metrics that `status --metrics` (run by cron) and the backup timers export. Each
 * severity is a pair: the PromQL condition, and how long it must hold. `of(metric)` selects a metric of this cluster.
 */
export function statusAlerts(cluster: Cluster): Alert[] {
  const { of } = queriesOf(cluster)
  const statusExitCode = of('etcd_deploy_status_exit_code')
  // The metrics are fresh for 15 minutes. A time in the future counts as stale too, or a wrong clock on the controller
  // would hide that its cron job has stopped.
  const isFresh = `abs(time() - ${of('etcd_deploy_status_timestamp_seconds')}) < 900`
  const isMissing = `absent((${isFresh}) and on (etcd_cluster) ${statusExitCode} and on (etcd_cluster) ${of('etcd_deploy_alarm')})`
  return [
    {
      name: 'etcdClusterUnhealthy',
      summary: 'the exit code of status is {{ $value }} (1: broken, 4: needs attention)',
      next: `See the cause, and the repair: ${suggest`status`}`,
      // The warning includes 1, so that a result that alternates between 1 and 4 fires too.
      warning: [`${statusExitCode} > 0`, '5m'],
      // 3 minutes is longer than the cron interval that the manual suggests, so two runs of `status` must agree.
      critical: [`${statusExitCode} == 1`, '3m'],
    },
    {
      name: 'etcdAlarmNoSpace',
      summary: 'the alarm NOSPACE stops all writes',
      next: `Shrink the databases and clear the alarm: ${suggest`space --reclaim`}`,
      critical: [`${of('etcd_deploy_alarm', 'alarm="NOSPACE"')} == 1`, '0m'],
    },
    {
      name: 'etcdAlarmCorrupt',
      summary: 'the alarm CORRUPT stops all writes',
      next: `Find the member whose data differs: ${suggest`status --deep`}`,
      critical: [`${of('etcd_deploy_alarm', 'alarm="CORRUPT"')} == 1`, '0m'],
    },
    expiryAlert(cluster),
    {
      // etcd-deploy copies client certificates to their machines. One that does not answer gets no new certificate, and
      // reports no expiry date for `etcdCertificateExpiring`.
      name: 'etcdCertificateNotDelivered',
      summary: `the {{ $labels.use }} certificate on ${member} is outdated or cannot be read`,
      next: `See the cause with ${suggest`status`}, then deliver it: ${suggest`up`}`,
      warning: [`${of('etcd_deploy_certificate_delivered')} == 0`, '1h'],
    },
    {
      name: 'etcdStatusMetricsMissing',
      summary: 'the result of status, alarms and certificates are not monitored',
      next: `Check the cron job that runs ${suggest`status --metrics`}, and its node_exporter`,
      warning: [`label_replace(${isMissing}, "etcd_cluster", "${cluster.name}", "", "")`, '15m'],
    },
    ...zoneAlerts(cluster),
    ...maintainAlerts(cluster),
    ...backupAlerts(cluster),
    ...journalAlerts(cluster),
  ]
}

/** The label is not `zone`, which many set-ups of Prometheus give to each target. */
function zoneAlerts(cluster: Cluster): Alert[] {
  if (cluster.nodes.every(({ zone }) => zone === undefined)) return []
  const { of } = queriesOf(cluster)
  const next = `See the cause, and the repair: ${suggest`status`}`
  return [
    {
      name: 'etcdZoneUnreachable',
      summary: 'no host of the zone {{ $labels.etcd_zone }} can be reached',
      next,
      critical: [`${of('etcd_deploy_zone_unreachable')} == 1`, '3m'],
    },
    {
      // A placement that never could survive the loss is the user's choice. A rolling restart ends within the time.
      name: 'etcdZoneLossNotSurvived',
      summary: 'the cluster would now lose its quorum with the zone {{ $labels.etcd_zone }}',
      next,
      warning: [`${of('etcd_deploy_zone_survives_loss')} < ${of('etcd_deploy_zone_placement_survives_loss')}`, '15m'],
    },
  ]
}

function expiryAlert(cluster: Cluster): Alert {
  const { of, certificateLeft } = queriesOf(cluster)
  const leafLifetimeS = cluster.tls.leafDays * dayS
  // Warn when 21 days or a quarter of the lifetime are left, whichever is less. Then neither a certificate that is
  // renewed 30 days before its end nor a new short-lived one causes an alert.
  const warnS = Math.min(21 * dayS, leafLifetimeS / 4)
  const lifetime = of('etcd_deploy_certificate_lifetime_seconds')
  // Two conditions for "less than the warning time / `divisor` is left". The first derives the warning time from the
  // lifetime that `status` reports, as an external CA ignores the inventory. The second applies if none is reported.
  const isBelow = (divisor: number): string[] => [
    `(${certificateLeft} < on (etcd_cluster, use) group_left () min by (etcd_cluster, use) (clamp_max(${lifetime} / 4, ${21 * dayS})) / ${divisor})`,
    `(${certificateLeft} < ${warnS / divisor} unless on (etcd_cluster, use) ${lifetime})`,
  ]
  const inLastYear = (...matchers: string[]): string =>
    `${of('etcd_deploy_certificate_expiry_timestamp_seconds', ...matchers)} - time() < ${yearS}`
  // As in `status`, warn a year ahead for a CA and for a long-lived certificate. If no lifetime is reported, the
  // inventory gives it, but only for the certificates of members and of the admin.
  const isLongAndDue = [
    `(${inLastYear('use="CA"')})`,
    `(${inLastYear()} and on (etcd_cluster, use) ${lifetime} >= ${longLivedS})`,
    ...(leafLifetimeS < longLivedS
      ? []
      : [`(${inLastYear('use=~"server|peer|admin"')} unless on (etcd_cluster, use) ${lifetime})`]),
  ]
  return {
    name: 'etcdCertificateExpiring',
    summary: `the {{ $labels.use }} certificate on ${member} has ${duration} left`,
    next: `Renew it: ${suggest`rotate-certs`}, for a CA with --ca; for a client, ${suggest`status`} prints the command`,
    warning: [[...isBelow(1), ...isLongAndDue].join(' or '), '10m'],
    critical: [isBelow(3).join(' or '), '10m'],
  }
}

const dayS = 86_400
const yearS = 365 * dayS
/** A certificate with at least this lifetime counts as long-lived. */
const longLivedS = 4 * yearS

/**
 * These metrics exist only after a run of `maintain`. The age of that run is measured from the time at which `status`
 * read it, which may itself be minutes ago.
 */
function maintainAlerts(cluster: Cluster): Alert[] {
  const { of } = queriesOf(cluster)
  const age = `${of('etcd_deploy_status_timestamp_seconds')} - ${of('etcd_deploy_maintain_timestamp_seconds')}`
  return [
    {
      name: 'etcdMaintainStopped',
      summary: `the schedule of etcd-deploy maintain has not run for ${duration}`,
      next: `Check its timer or job; ${suggest`status`} names the machine`,
      warning: [`${age} > 2 * ${of('etcd_deploy_maintain_interval_seconds')} + 60`, '10m'],
    },
    {
      name: 'etcdMaintainTooSlow',
      summary: 'etcd-deploy maintain runs too seldom for the lifetime of the certificates',
      next: `Install its timer again: ${suggest`maintain --install`}`,
      warning: [`${of('etcd_deploy_maintain_too_slow')} == 1`, '10m'],
    },
    {
      name: 'etcdMaintainFailed',
      summary: 'the last run of etcd-deploy maintain has failed',
      next: `Run it, and see the cause: ${suggest`maintain`}`,
      warning: [`${of('etcd_deploy_maintain_failed')} == 1`, '10m'],
    },
  ]
}

/** The alerts for backups. As in `status`, a backup is late after twice its interval. */
function backupAlerts(cluster: Cluster): Alert[] {
  if (cluster.backup === undefined) return []
  const { everyS, testS, copyWith } = cluster.backup
  const { lastBackup, wasReported } = queriesOf(cluster)
  // A new cluster reports 0 until its timers have first run. So 0 counts as late only after twice the interval.
  const isLate = (kind: BackupKind, intervalS: number): string =>
    `time() - ${lastBackup(kind)} > ${2 * intervalS} and on (etcd_cluster) (${lastBackup(kind)} > 0 or ${wasReported(kind, 2 * intervalS)})`
  const next = `Try it, and see the cause: ${suggest`backup now`}`
  const notCopied: Alert = {
    name: 'etcdBackupNotCopied',
    summary: `no backup of the last ${ageText(2 * everyS)} was copied to another place`,
    next,
    warning: [isLate('copied', everyS), '30m'],
  }
  return [
    {
      name: 'etcdBackupTooOld',
      summary: `no backup was saved in the last ${ageText(2 * everyS)}`,
      next,
      critical: [isLate('saved', everyS), '30m'],
    },
    {
      // The other alerts never fire if their series does not exist, so this one watches for that.
      name: 'etcdBackupMetricsMissing',
      summary: 'no backup is reported, so there may be none',
      next: `Look at ${suggest`backup list`}, then check backup.metricsDirectory and the cron job for ${suggest`status --metrics`}`,
      warning: [`label_replace(absent(${lastBackup('saved')}), "etcd_cluster", "${cluster.name}", "", "")`, '30m'],
    },
    {
      name: 'etcdBackupNotTested',
      summary: `no restore was tested ${testS === undefined ? 'yet' : `in the last ${ageText(2 * testS)}`}`,
      next: `Test one: ${suggest`snapshot test --latest`}`,
      warning: [testS === undefined ? `${lastBackup('tested')} == 0` : isLate('tested', testS), '2h'],
    },
    ...(copyWith === undefined ? [] : [notCopied]),
  ]
}
