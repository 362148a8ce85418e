import type { HostCluster, Node } from '#inventory/model.ts'

/** The first release wrote different units for systemd below 231, below 239 and from 239 on. */
export const firstUnitVariants = [230, 231, 239]

/**
 * The systemd unit as the first release of etcd-deploy wrote it. It is no longer installed, but only hashed: each
 * member has the checksum in its variable DEPLOYED_UNIT, and is restarted if that changes. With a frozen text, only a
 * change of the inventory does that, and a new release of etcd-deploy does not. Never change this text: that would
 * restart every deployed member.
 */
export function firstUnitText({ name, paths, service }: HostCluster, node: Node, systemd: number): string {
  const state = `/var/lib/etcd-deploy/${service.name}/ready`
  const asRoot = systemd >= 231
  const plus = asRoot ? '+' : ''
  const wal = paths.wal === undefined ? [] : [paths.wal]
  const directories = [paths.data, ...wal]
  const tests = [
    `-d ${paths.data}/member/snap`,
    `-d ${paths.wal ?? `${paths.data}/member/wal`}${paths.wal === undefined ? '' : '/member'}`,
  ]
  const guard =
    `[ ! -e ${state}/was-ready ] || { ${tests.map((test) => `[ ${test} ]`).join(' && ')}; } || ` +
    `{ echo "etcd-deploy: refusing to start: this member was ready once, but its data is not in ${directories.join(' and ')}; ` +
    `is a file system not mounted?" >&2; exit 1; }`
  const systemCalls = `SystemCallFilter=@system-service
SystemCallFilter=~@privileged @resources
SystemCallErrorNumber=EPERM
`
  const dropIn =
    service.dropIn.length === 0 ? '' : `\n# From service.dropIn of the inventory:\n${service.dropIn.join('\n')}\n`
  return `# Managed by etcd-deploy for cluster ${name}; changes made here are drift and will be undone.
[Unit]
Description=etcd member ${node.name} of cluster ${name}
Documentation=https://etcd.io/docs/
Wants=network-online.target
After=network-online.target time-sync.target
RequiresMountsFor=${directories.join(' ')}

[Service]
Type=notify
User=${service.user}
Group=${service.group}
EnvironmentFile=${paths.config}/etcd.env
# A member that was ready once and finds no data would join again as a blank one, and data would silently diverge.
ExecStartPre=${plus}/bin/sh -c '${guard}'
ExecStart=${paths.bin}/etcd
ExecStartPost=${plus}/bin/sh -c ': >> ${state}/was-ready'
Restart=on-failure
RestartSec=5
# READY=1 comes with quorum only, which may take as long as the other members do.
TimeoutStartSec=0
LimitNOFILE=65536
Nice=-10
IOSchedulingClass=best-effort
IOSchedulingPriority=2
WorkingDirectory=/
UMask=0077

NoNewPrivileges=yes
CapabilityBoundingSet=
AmbientCapabilities=
ProtectSystem=strict
ReadWritePaths=${[...directories, ...(asRoot ? [] : [state])].join(' ')}
ProtectHome=yes
PrivateTmp=yes
PrivateDevices=yes
ProtectKernelTunables=yes
ProtectKernelModules=yes
ProtectKernelLogs=yes
ProtectControlGroups=yes
ProtectClock=yes
ProtectHostname=yes
ProtectProc=invisible
ProcSubset=pid
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
LockPersonality=yes
MemoryDenyWriteExecute=yes
RemoveIPC=yes
SystemCallArchitectures=native
${systemd >= 239 ? systemCalls : ''}${dropIn}
[Install]
WantedBy=multi-user.target
`
}
