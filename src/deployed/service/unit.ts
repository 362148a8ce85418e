import { proxyVariables } from '#etcd/settings/proxies.ts'
import type { Cluster, HostCluster, Node } from '#inventory/model.ts'
import { listenersOf } from '#inventory/network/listeners.ts'
import { layoutOf, walDirOf } from '../layout.ts'
import { replacedCheckCommand } from './replaced-check.ts'
import { logLines } from './sandbox.ts'
import { isDependency } from './unit-lines.ts'

/** The first line of every file that etcd-deploy manages, which tells these files from all others on a host. */
export function managedHeader(cluster: Cluster): string {
  return `# Managed by etcd-deploy for cluster ${cluster.name}; changes made here are drift and will be undone.`
}

/**
 * Returns the systemd unit of one member. `systemd` is the version on its host.
 *
 * If you change this template, raise the revision in written-by.ts. A deployed member gets the new text at its next
 * restart, as `up` does not restart it only for that (see deployed-unit.ts).
 */
export function unitText(cluster: HostCluster, node: Node, systemd: number): string {
  const { paths, service } = cluster
  const layout = layoutOf(cluster)
  const runsHooksAsRoot = canRunHooksAsRoot(systemd)
  // With this prefix, systemd runs a command as root and outside the sandbox.
  const asRoot = runsHooksAsRoot ? '+' : ''
  const capabilities = opensLowPort(node) ? 'CAP_NET_BIND_SERVICE' : ''
  const writable = [
    paths.data,
    ...(paths.wal === undefined ? [] : [paths.wal]),
    ...(runsHooksAsRoot ? [] : [layout.readyDir]),
  ]
  return `${managedHeader(cluster)}
[Unit]
Description=etcd member ${node.name} of cluster ${cluster.name}
Documentation=https://etcd.io/docs/
Wants=network-online.target
After=network-online.target time-sync.target
RequiresMountsFor=${[paths.data, ...(paths.wal === undefined ? [] : [paths.wal])].join(' ')}
# Nothing else may start a member that a command of etcd-deploy has stopped, until that command ends.
ConditionPathExists=!${layout.lockDir}/stopped-by-a-run

[Service]
Type=notify
User=${service.user}
Group=${service.group}
EnvironmentFile=${layout.env}
${withoutProxies(cluster)}# A member that was ready once and finds no data would join again as a blank one, and data would silently diverge.
ExecStartPre=${asRoot}/bin/sh -c '${missingDataGuard(cluster)}'
# Members of a cluster that a restore has replaced would serve their old data beside the new one.
ExecStartPre=${asRoot}/bin/sh -c '${replacedCheckCommand(cluster)}'
ExecStart=${layout.etcd}
ExecStartPost=${asRoot}/bin/sh -c ': >> ${layout.wasReady}'
Restart=on-failure
RestartSec=5
# READY=1 comes with quorum only, which may take as long as the other members do.
TimeoutStartSec=0
LimitNOFILE=65536
${locksMemory(node) ? 'LimitMEMLOCK=infinity\n' : ''}Nice=-10
IOSchedulingClass=best-effort
IOSchedulingPriority=2
WorkingDirectory=/
UMask=0077

NoNewPrivileges=yes
CapabilityBoundingSet=${capabilities}
AmbientCapabilities=${capabilities}
ProtectSystem=strict
ReadWritePaths=${writable.join(' ')}
${logLines(cluster, node)}ProtectHome=yes
PrivateTmp=yes
PrivateDevices=yes
ProtectKernelTunables=yes
ProtectKernelModules=yes
ProtectKernelLogs=yes
ProtectControlGroups=yes
ProtectClock=yes
ProtectHostname=yes
ProtectProc=invisible
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
LockPersonality=yes
MemoryDenyWriteExecute=yes
RemoveIPC=yes
SystemCallArchitectures=native
${systemd >= minSystemdForCallGroups ? systemCallFilter + logRotationCalls(node) : ''}${dropInLines(cluster)}
[Install]
WantedBy=multi-user.target
`
}

/**
 * Whether this systemd knows the prefix `+`, which runs a command as root. The unit uses it for the checks before a
 * start, and to write the marker file `was-ready` after it. etcd then cannot change that file, and systemd need not set
 * up a sandbox for these commands.
 */
export function canRunHooksAsRoot(systemd: number): boolean {
  return systemd >= 231
}

/** systemd below 239 does not know the group @system-service. Without it, the filter would kill etcd. */
const minSystemdForCallGroups = 239
const systemCallFilter = `SystemCallFilter=@system-service
SystemCallFilter=~@privileged @resources
SystemCallErrorNumber=EPERM
`

/**
 * Allows chown if etcd rotates its log: it gives each new file the owner of the previous one, and compresses no file if
 * that call is denied.
 */
function logRotationCalls({ settings }: Node): string {
  return settings['enable-log-rotation'] === 'true' ? 'SystemCallFilter=@chown\n' : ''
}

/**
 * Removes a proxy that the host sets for all services, as etcd would connect to its peers through it. Systemd below 235
 * does not know UnsetEnvironment, so the variables are set to empty values too. A proxy in `service.dropIn` is kept.
 */
function withoutProxies({ service: { dropIn } }: Cluster): string {
  const environment = dropIn.filter((line) => line.startsWith('Environment=')).join('\n')
  const names = proxyVariables.filter((name) => !new RegExp(`[=\\s"']${name}=`).test(environment))
  if (names.length === 0) return ''
  return `Environment=${names.map((name) => `${name}=`).join(' ')}\nUnsetEnvironment=${names.join(' ')}\n`
}

/** Whether etcd locks its database in memory. It then needs an unlimited `LimitMEMLOCK`, as it exits if that fails. */
function locksMemory({ settings }: Node): boolean {
  return settings['memory-mlock'] === 'true' || settings['experimental-memory-mlock'] === 'true'
}

/** Linux lets only root, or a program with this capability, listen on ports below 1024. */
function opensLowPort(node: Node): boolean {
  return listenersOf(node).some(({ port }) => port < 1024)
}

function dropInLines(cluster: Cluster): string {
  const { dropIn } = cluster.service
  // Dependencies such as `After=` belong in [Unit], and all other lines in [Service]. Insert a header wherever the kind
  // changes instead of sorting the lines, so that `adopt` can read the same list back.
  const lines = dropIn.flatMap((line, index) => {
    if (isDependency(line) === isDependency(dropIn[index - 1] ?? '')) return [line]
    return [isDependency(line) ? '[Unit]' : '[Service]', line]
  })
  return dropIn.length === 0 ? '' : `\n# From service.dropIn of the inventory:\n${lines.join('\n')}\n`
}

/** The unit writes this message to the journal if data is missing. diagnosis.ts searches for it. */
export const missingDataMessage = 'etcd-deploy: refusing to start: this member was ready once, but its data is not in'

function missingDataGuard(cluster: HostCluster): string {
  const { data, wal } = cluster.paths
  const layout = layoutOf(cluster)
  // Without its WAL, etcd would start as an empty member with a vote. Check for files, as a deletion can leave empty
  // directories.
  const hasWal = `ls ${walDirOf(cluster) ?? `${data}/member/wal`}/*.wal >/dev/null 2>&1`
  const where = wal === undefined ? data : `${data} and ${wal}`
  // `up` creates the directory of the marker before the first start. If that is gone too, as after `rm -r /var/lib/etcd*`,
  // it is unknown whether the member was ready.
  return (
    `{ [ -d ${layout.readyDir} ] && [ ! -e ${layout.wasReady} ]; } || { [ -d ${data}/member/snap ] && ${hasWal}; } || ` +
    `{ echo "${missingDataMessage} ${where}; is a file system not mounted?" >&2; exit 1; }`
  )
}
