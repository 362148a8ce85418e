import { quote } from '#base/quote.ts'
import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import { etcdctlOf } from '#deployed/login/layout.ts'
import { managedHeader } from '#deployed/service/unit.ts'
import { sharedStatePath } from '#deployed/shared-state-path.ts'
import { quotaOf } from '#etcd/quota.ts'
import type { Cluster, HostCluster, Node } from '#inventory/model.ts'
import { outsideClientUrls, localClientUrl } from '#inventory/network/urls.ts'
import { copyPaths } from '#inventory/paths/copy-paths.ts'
import { turnS } from '#inventory/turns.ts'
import { jobLayoutOf } from './layout.ts'

/** The script that a systemd timer runs to save a backup. It is the same on all hosts. */
export function backupJob(cluster: Cluster): string {
  return `#!/bin/sh\n${managedHeader(cluster)}\n${job}`
}

const job = shellFile(import.meta.url, './job.sh')

/** The script that tests whether a backup can be restored. */
export function restoreTest(cluster: Cluster): string {
  return `#!/bin/sh\n${managedHeader(cluster)}\n${test}`
}

const test = shellFile(import.meta.url, './test.sh')

/** If the number of keys drops sharply, perhaps by mistake, the last backup before that is kept for this many days. */
const holdDays = 14

/** Returns a shell file with the backup script's settings for this host and inventory. Every text in it is quoted. */
export function backupSettings(cluster: HostCluster, node: Node): string {
  const { backup, name, nodes } = cluster
  if (backup === undefined) return ''
  const layout = layoutOf(cluster)
  // Each host begins with the next member, so that no member serves all backups.
  const nodeIndex = nodes.findIndex((each) => each.name === node.name)
  const others = [...nodes.slice(nodeIndex + 1), ...nodes.slice(0, nodeIndex)].flatMap((other) =>
    outsideClientUrls(cluster, other)
      .slice(0, 1)
      .map((url) => `${other.name}=${url}`),
  )
  const { data, wal = '' } = cluster.paths
  // Beside `{file}`, the text `{directory}` stays as it is, because it may be part of a script's `${directory}`.
  const takesDirectory = backup.copyWith?.some((word) => word.includes('{file}')) === false
  const values = {
    cluster: name,
    node: node.name,
    service_name: cluster.service.name,
    directory: backup.directory,
    metrics: `${backup.metricsDirectory}/${cluster.service.name}-backup.prom`,
    data,
    wal,
    // The path of the host's marker of a bootstrapped cluster.
    formed: layout.formed,
    own: localClientUrl(cluster, node),
    others: others.join(' '),
    other_nodes: nodes.flatMap((other) => (other.name === node.name ? [] : other.name)).join(' '),
    keep_last: String(backup.keep.last),
    keep_daily: String(backup.keep.daily),
    keep_weekly: String(backup.keep.weekly),
    hold_days: String(holdDays),
    copy_paths: copyPaths(backup.copyWith ?? []).join(' '),
    copies: backup.copyWith === undefined ? '' : takesDirectory ? 'directory' : 'yes',
    // The script ignores this line. It makes the file change when the user removes a secret from the inventory, so that
    // the next run notices the removal.
    secrets: Object.keys(backup.secrets).join(' '),
    ...(backup.isDefault && { is_default: 'yes' }),
    ...(cluster.state && { shared_state: sharedStatePath(cluster) }),
    ...(backup.journalS !== undefined && {
      journal_every: String(backup.journalS),
      backup_every: String(backup.everyS),
      backup_unit: `${cluster.service.name}-backup.service`,
    }),
  }
  const placeholders = new Map([
    takesDirectory ? ['{directory}', '"$outgoing"'] : ['{file}', '"$file"'],
    ['{name}', '"$name"'],
    ['{secrets}', quote(jobLayoutOf(cluster).secrets)],
  ])
  // `copyWith` is the user's command that copies a backup off the host.
  const command = (backup.copyWith ?? ['false']).map((word) => quoteWithPlaceholders(word, placeholders)).join(' ')
  return `${managedHeader(cluster)}\n${programSettings(cluster, etcdctlOf(cluster))}${assignments(values)}copy_with() { quietly ${command}; }\n`
}

/** Shell variables with the paths of programs and certificates, for the backup script and the restore test. */
export function programSettings(cluster: Cluster, etcdctl = layoutOf(cluster).etcdctl): string {
  const layout = layoutOf(cluster)
  const { mode } = cluster.tls
  return assignments({
    etcd: layout.etcd,
    etcdctl,
    etcdutl: layout.etcdutl,
    ca: mode === 'off' ? '' : layout.adminCa,
    cert: mode === 'mutual' ? layout.adminCert : '',
    key: mode === 'mutual' ? layout.adminKey : '',
    server_cert: layout.serverCert,
    server_key: layout.serverKey,
    client_ca: layout.clientCa,
  })
}

/** Lines of a shell file that set variables. */
export function assignments(values: Readonly<Record<string, string>>): string {
  return Object.entries(values)
    .map(([key, value]) => `${key}=${quote(value)}\n`)
    .join('')
}

/** Quotes one word of `copyWith`, and replaces its placeholders, such as `{file}`, with the script's values. */
function quoteWithPlaceholders(word: string, placeholders: ReadonlyMap<string, string>): string {
  const anyPlaceholder = new RegExp(`(${[...placeholders.keys()].map(RegExp.escape).join('|')})`)
  const parts = word.split(anyPlaceholder).filter((part) => part !== '')
  return parts.length === 0 ? "''" : parts.map((part) => placeholders.get(part) ?? quote(part)).join('')
}

export function backupService(cluster: HostCluster): string {
  const layout = jobLayoutOf(cluster)
  const { everyS = 0 } = cluster.backup ?? {}
  return backupServiceText(cluster, 'backup', [
    `ExecStart=/bin/sh ${layout.job} ${layout.settings}`,
    '# A copy that hangs must not prevent the next backups.',
    // At least an hour, the interval, and the time for a full database; at most a day.
    `TimeoutStartSec=${Math.min(86_400, Math.max(3600, everyS, secondsForQuota(cluster)))}s`,
    ...sandboxForCopies(cluster),
  ])
}

/** The sandbox settings of a unit that may run `copyWith`, the user's command that copies backups off the host. */
export function sandboxForCopies(cluster: HostCluster): string[] {
  const { stateDir } = layoutOf(cluster)
  const { copyWith } = cluster.backup ?? {}
  const { data, wal } = cluster.paths
  // `copyWith` may write to any mounted directory, so `strict` is impossible. Nor can its target be listed in
  // `ReadWritePaths`: if that is a network mount, backups would stop whenever its server hangs.
  const protection =
    copyWith === undefined
      ? ['ProtectSystem=strict']
      : ['ProtectSystem=full', ...[data, wal ?? [], stateDir].flat().map((path) => `ReadOnlyPaths=-${path}`)]
  return [
    ...protection,
    // A copy in a private /tmp would vanish with the run.
    `PrivateTmp=${copyWith?.some((word) => /(?<![\w/.-])(\/var)?\/tmp(?![\w.-])/.test(word)) === true ? 'no' : 'yes'}`,
  ]
}

/** The time that a backup of a full database may take: an hour for each 2 GiB of the largest quota. */
function secondsForQuota({ nodes }: Cluster): number {
  const quotas = nodes.map(({ settings }) => quotaOf(settings['quota-backend-bytes']) ?? 0)
  return Math.ceil((3600 * Math.max(...quotas)) / 2 ** 31)
}

export function testService(cluster: Cluster): string {
  const layout = jobLayoutOf(cluster)
  return backupServiceText(cluster, 'test of a backup', [
    // The empty argument selects the newest good backup.
    `ExecStart=/bin/sh ${layout.test} ${layout.settings} ''`,
    'TimeoutStartSec=86400s',
    '# The member needs the memory of the host more than this test.',
    'MemoryMax=50%',
    'OOMScoreAdjust=1000',
    'PrivateTmp=yes',
    'ProtectSystem=strict',
  ])
}

/**
 * Returns a oneshot unit for a job such as the backup or its test. It has no `After=` for the unit of etcd: without a
 * quorum that unit never finishes starting, and the job would wait for it.
 */
export function backupServiceText(cluster: Cluster, what: string, serviceLines: readonly string[]): string {
  const { backup, name, service } = cluster
  return `${managedHeader(cluster)}
[Unit]
Description=${what} of etcd cluster ${name}
After=network-online.target
RequiresMountsFor=${backup?.directory ?? ''}

[Service]
Type=oneshot
StartLimitInterval=0
${serviceLines.join('\n')}
UMask=0077
# Programs of copyWith may need a home and a cache.
CacheDirectory=${service.name}-backup
CacheDirectoryMode=0700
Environment=HOME=${jobLayoutOf(cluster).cache}

NoNewPrivileges=yes
# Root without most of its rights can still read the keys of the member and write backups.
CapabilityBoundingSet=CAP_DAC_OVERRIDE CAP_DAC_READ_SEARCH CAP_CHOWN CAP_FOWNER
ReadWritePaths=${backup?.directory ?? ''}
ReadWritePaths=-${backup?.metricsDirectory ?? ''}
ProtectHome=yes
PrivateDevices=yes
ProtectKernelTunables=yes
ProtectKernelModules=yes
ProtectKernelLogs=yes
ProtectControlGroups=yes
ProtectClock=yes
ProtectHostname=yes
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
LockPersonality=yes
SystemCallArchitectures=native
`
}

export function backupTimer(cluster: Cluster, node: Node): string {
  const { everyS = 0 } = cluster.backup ?? {}
  // A new cluster has no data worth saving in its first minute.
  return backupTimerText(cluster, node, { what: 'backup', firstS: Math.min(600, Math.floor(everyS / 10)), everyS })
}

export function testTimer(cluster: Cluster, node: Node): string {
  const { everyS = 0, testS = 0 } = cluster.backup ?? {}
  // `turnS` is how long after the first host this one runs a job. If its turn for the backup is later than its turn for
  // the test, delay the test by the difference, because it needs a backup.
  const waitS = Math.max(0, turnS(cluster, node.name, everyS) - turnS(cluster, node.name, testS))
  return backupTimerText(cluster, node, { what: 'test of a backup', firstS: 3600 + waitS, everyS: testS })
}

/**
 * Returns a timer unit. The first host runs `firstS` after a boot, and the others follow, spread over the interval.
 * That first run comes soon, because the interval restarts at each boot and each change of the settings.
 * install-timers.sh sets the schedule that applies until the next boot.
 */
export function backupTimerText(
  cluster: Cluster,
  node: Node,
  { what, firstS, everyS, accuracyS = 30 }: { what: string; firstS: number; everyS: number; accuracyS?: number },
): string {
  const { name } = cluster
  return `${managedHeader(cluster)}
[Unit]
Description=timer for the ${what} of etcd cluster ${name}

[Timer]
OnStartupSec=${firstS + turnS(cluster, node.name, everyS)}s
OnUnitActiveSec=${everyS}s
AccuracySec=${accuracyS}s

[Install]
WantedBy=timers.target
`
}
