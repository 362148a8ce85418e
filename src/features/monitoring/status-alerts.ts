import { suggest } from '#base/suggest.ts'
import type { Cluster } from '#inventory/model.ts'
import { ageText } from '#ui/units.ts'
import { duration, member, type Alert } from './alert.ts'
import { journalAlerts } from './journal-alerts.ts'
import { queriesOf, type BackupKind } from './queries.ts'

/** Alerts from the metrics of `status --metrics` and of the backup timers. */
export function statusAlerts(cluster: Cluster): Alert[] {
  const { of } = queriesOf(cluster)
  const verdict = of('etcd_deploy_status_exit_code')
  // A time in the future, from a controller with a wrong clock, would stay fresh after the end of its cron job.
  const isFresh = `abs(time() - ${of('etcd_deploy_status_timestamp_seconds')}) < 900`
  const isMissing = `absent((${isFresh}) and on (etcd_cluster) ${verdict} and on (etcd_cluster) ${of('etcd_deploy_alarm')})`
  return [
    {
      name: 'etcdClusterUnhealthy',
      summary: 'the exit code of status is {{ $value }} (1: broken, 4: needs attention)',
      next: `See the cause, and the repair: ${suggest`status`}`,
      // The warning includes 1, so that a result that alternates between 1 and 4 fires too.
      warning: [`${verdict} > 0`, '5m'],
      // Longer than the interval of the manual's cron job, so that two runs must agree.
      critical: [`${verdict} == 1`, '3m'],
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
      // A machine that does not answer tells no expiry date, and gets no new certificate.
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
    ...maintainAlerts(cluster),
    ...backupAlerts(cluster),
    ...journalAlerts(cluster),
  ]
}

function expiryAlert(cluster: Cluster): Alert {
  const { of, certificateLeft } = queriesOf(cluster)
  const leafS = cluster.tls.leafDays * dayS
  // A nightly renewal at 30 days causes no alert, and neither does a new short-lived certificate.
  const warnS = Math.min(21 * dayS, leafS / 4)
  const lifetime = of('etcd_deploy_certificate_lifetime_seconds')
  // The real lifetime counts if `status` reports one, as a signer ignores the inventory.
  const isBelow = (share: number): string[] => [
    `(${certificateLeft} < on (etcd_cluster, use) group_left () min by (etcd_cluster, use) (clamp_max(${lifetime} / 4, ${21 * dayS})) / ${share})`,
    `(${certificateLeft} < ${warnS / share} unless on (etcd_cluster, use) ${lifetime})`,
  ]
  const inLastYear = (...matchers: string[]): string =>
    `${of('etcd_deploy_certificate_expiry_timestamp_seconds', ...matchers)} - time() < ${yearS}`
  // As in `status`, a CA and a long certificate get a year. The inventory does not tell the lifetime of each client.
  const isLongAndDue = [
    `(${inLastYear('use="CA"')})`,
    `(${inLastYear()} and on (etcd_cluster, use) ${lifetime} >= ${longS})`,
    ...(leafS < longS ? [] : [`(${inLastYear('use=~"server|peer|admin"')} unless on (etcd_cluster, use) ${lifetime})`]),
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
const longS = 4 * yearS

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

/** As in `status`, twice the interval is too old. */
function backupAlerts(cluster: Cluster): Alert[] {
  if (cluster.backup === undefined) return []
  const { everyS, testS, copyWith } = cluster.backup
  const { lastBackup, wasReported } = queriesOf(cluster)
  // A new cluster reports 0 until the first turn of its timers, so 0 counts only once it has been watched that long.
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
      // A comparison with a series that does not exist never fires.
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
