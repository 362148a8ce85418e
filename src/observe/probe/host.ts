import { shellFile } from '#base/shell-file.ts'
import { featureFiles, pathsOf, type FeatureFile } from '#deployed/feature-files.ts'
import { layoutOf, possibleWrappers, rollbackDirs } from '#deployed/layout.ts'
import { loginLayoutOf } from '#deployed/login/layout.ts'
import { maintainTimerFiles } from '#deployed/maintain-timer.ts'
import { requiredUnits } from '#deployed/service/required-units.ts'
import { sharedStatePath } from '#deployed/shared-state-path.ts'
import type { Probe } from '#engine/playbook.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import type { Script } from '#host/host.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { isAddress } from '#inventory/network/address.ts'
import { listenersOf, withMetricsPort } from '#inventory/network/listeners.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { databaseFile, reclaimedMark } from '../data/stored-database.ts'
import { logDirOf } from '../data/v2-keys.ts'
import { memberAccess } from '../etcdctl-shell.ts'
import { returningMark } from '../foreign/own-process.ts'
import { portInHex } from '../network/peer-connections.ts'
import type { ObservedHost, ObservedState, ReachedHost } from '../state.ts'

/** The files whose text is read; of the others, only the SHA-256. `Layout` describes each of them. */
function textFiles(cluster: Cluster): string[] {
  const layout = layoutOf(cluster)
  return [
    layout.env,
    layout.unit,
    ...possibleWrappers(cluster),
    layout.formed,
    layout.operation,
    layout.adopted,
    layout.maintained,
    layout.holdsOfOthers,
    layout.takenBack,
    layout.revocations,
    ...featurePaths(cluster, 'text'),
    layout.binarySums,
    layout.clientCa,
    layout.peerCa,
    layout.serverCert,
    layout.peerCert,
    layout.adminCa,
    layout.adminCert,
  ]
}

function hashedFiles(cluster: Cluster): string[] {
  const layout = layoutOf(cluster)
  const login = loginLayoutOf(cluster)
  return [
    ...textFiles(cluster),
    ...featurePaths(cluster, 'script', 'secret'),
    layout.replacedCheck,
    layout.serverKey,
    layout.peerKey,
    ...(cluster.auth === undefined ? [] : [layout.tokenKey]),
    layout.clientCrl,
    layout.peerCrl,
    layout.adminKey,
    login.program,
    login.password,
  ]
}

/** The files of these kinds that features such as backups install. */
function featurePaths(cluster: Cluster, ...kinds: FeatureFile['kind'][]): string[] {
  return featureFiles().flatMap((files) => pathsOf(files.list(cluster), ...kinds))
}

/**
 * Returns the probe of a host: a script that changes nothing, and prints the facts that commands need about its files,
 * unit, process and network. Facts that cannot change in a run are copied from the earlier reading `before`.
 */
export function hostProbe(cluster: Cluster, node: Node, before?: ObservedHost): Probe {
  const layout = layoutOf(cluster)
  const { data, wal = '', bin, config } = clusterOn(cluster, node).paths
  const directories = [
    bin,
    config,
    layout.tlsDir,
    layout.adminDir,
    data,
    ...(wal === '' ? [] : [wal]),
    layout.stateDir,
    layout.readyDir,
    ...rollbackDirs(layout),
  ]
  const filesToStat = [
    layout.wasReady,
    layout.adopting,
    returningMark(cluster),
    sharedStatePath(cluster),
    maintainTimerFiles(cluster).timer,
    ...featurePaths(cluster, 'link'),
    layout.etcd,
    layout.etcdctl,
    layout.etcdutl,
    `${data}/member`,
    `${data}/member/snap`,
    `${data}/member/wal`,
    databaseFile(clusterOn(cluster, node)),
    reclaimedMark(cluster),
  ]
  const { user, group, adminGroup, name } = cluster.service
  const nodeWithMetrics = withMetricsPort(cluster, node)
  const args = [name, user, group, adminGroup, data, wal, config]
  return {
    name: 'host',
    script: {
      text: hostScript,
      args: [
        ...args,
        textFiles(cluster).join(' '),
        hashedFiles(cluster).join(' '),
        [...directories, ...filesToStat].join(' '),
        before?.kind === 'reached' ? constantFactsText(before) : '',
        // The revocation list is binary, so it is read as base64. The one for peers has the same content.
        layout.clientCrl,
        [...new Set(listenersOf(nodeWithMetrics).map(({ port }) => port))].join(' '),
        nodeWithMetrics.settings['listen-metrics-urls'] ?? '',
        bin,
        // The file with the checksums of the binaries. Binaries that the user has installed are never compared.
        'kind' in cluster.binaries && cluster.binaries.kind === 'installed' ? '' : layout.binarySums,
        requiredUnits(cluster).join(' '),
        // Every change writes its lock to /run, and a renewal of certificates writes to the other two.
        ['/run', config, layout.stateDir].join(' '),
      ],
    },
  }
}

/**
 * Formats the facts that cannot change in a run as read-host.sh would print them, where `#@ NAME` begins a section. Of
 * the variables that systemd adds to the environment, the names are enough: their values were checked at the first
 * reading, and may be secrets.
 */
function constantFactsText({
  recorder,
  kernel,
  machine,
  systemd,
  hostNames,
  added,
  sudoPath = [],
}: ReachedHost): string {
  const variables = Object.keys(added.environment).map((name) => `${name}=`)
  return [
    '#@ login',
    // The user ID: the earlier reading has succeeded, so it ran as root.
    '0',
    // The program that records SSH sessions on this host, if any.
    recorder ?? '',
    '#@ system',
    kernel,
    machine,
    systemd,
    '#@ names',
    ...hostNames,
    '#@ manager',
    ...variables,
    '#@ sudo-path',
    sudoPath.join(':'),
  ].join('\n')
}

/**
 * The probe that asks the member for its state with the host's etcdctl, and lists its connections to the peer ports.
 * All requests run in parallel, and each takes a few seconds at most.
 */
export function etcdProbe(cluster: Cluster, node: Node): Probe {
  const peers = cluster.nodes.filter(({ name }) => name !== node.name).map(({ peer }) => peer)
  const ports = new Set(peers.map(({ port }) => portInHex(port)))
  const names = new Set(peers.map(({ address }) => address).filter((address) => !isAddress(address)))
  const hostCluster = clusterOn(cluster, node)
  // Before 3.6, the log may have keys of the v2 API, for which the script then looks too.
  const v2 = atLeast(cluster.version, '3.6') ? [] : [logDirOf(hostCluster)]
  const args = [
    ...memberAccess(cluster, node),
    [...ports].join('|'),
    [...names].join(' '),
    hostCluster.paths.data,
    ...v2,
  ]
  return { name: 'etcd', script: { text: etcdScript, args } }
}

/**
 * Lists all listening sockets, for steps that need to know more than the ports of our member. `0A` is the state LISTEN.
 */
export const socketsProbe: Probe = {
  name: 'sockets',
  script: { text: "grep -h ' 0A ' /proc/net/tcp /proc/net/tcp6 2>/dev/null || :" },
}

/**
 * Before a bootstrap, checks whether members will reach each other's peer ports. Nothing listens there yet, so a
 * refused connection means that the way is open, and a timeout that it is blocked. Also finds the host's own firewall.
 */
export function peersProbe(cluster: Cluster, node: Node): Probe {
  const others = cluster.nodes.filter((other) => other.name !== node.name)
  return { name: 'peers', script: peersScriptFor('all', others) }
}

/**
 * Tests whether this host can connect to the peer ports of the others, for the check that a change keeps the quorum.
 * Leaves out hosts that were unreachable `before`, as they do not count, and would cost a timeout.
 */
export function peerPortsProbes(
  { nodes }: Pick<Cluster, 'nodes'>,
  host: NodeName,
  before: ObservedState | undefined,
): Probe[] {
  const others = nodes.filter(({ name }) => name !== host && before?.hosts.get(name)?.kind !== 'unreachable')
  const isNeeded = others.length > 0 && nodes.some(({ name }) => name === host)
  return isNeeded ? [{ name: 'peer-ports', script: peersScriptFor('ports', others) }] : []
}

export interface NamedPort {
  name: NodeName
  address: string
  port: number
}

/** `ports` only tests the connections, `all` also reads the host's firewall. */
type PortsMode = 'ports' | 'all'

/** The script that resolves each address and tries to connect to its port. */
export function portsScript(mode: PortsMode, ports: readonly NamedPort[]): Script {
  return {
    text: peersScript,
    args: [mode, ...ports.flatMap(({ name, address, port }) => [name, address, String(port)])],
  }
}

function peersScriptFor(mode: PortsMode, others: readonly Node[]): Script {
  return portsScript(
    mode,
    others.map(({ name, peer }) => ({ name, ...peer })),
  )
}

const hostScript = shellFile(import.meta.url, './read-host.sh')
const etcdScript = shellFile(import.meta.url, './etcd.sh')
const peersScript = shellFile(import.meta.url, './peers.sh')
