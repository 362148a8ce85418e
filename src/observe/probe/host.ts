import { shellFile } from '#base/shell-file.ts'
import { featureFiles, pathsOf, type FeatureFile } from '#deployed/feature-files.ts'
import { layoutOf, possibleWrappers, rollbackDirs } from '#deployed/layout.ts'
import { loginLayoutOf } from '#deployed/login/layout.ts'
import { requiredUnits } from '#deployed/service/required-units.ts'
import { sharedStatePath } from '#deployed/shared-state-path.ts'
import type { Probe } from '#engine/playbook.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import type { Script } from '#host/host.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { listenersOf } from '#inventory/network/listeners.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { databaseFile, reclaimedMark } from '../data/stored-database.ts'
import { logDirOf } from '../data/v2-keys.ts'
import { memberAccess } from '../etcdctl-shell.ts'
import { portInHex } from '../network/peer-connections.ts'
import type { ObservedHost, ObservedState, ReachedHost } from '../state.ts'

/** Files whose text is read; of the others, only the SHA-256. */
function textFiles(cluster: Cluster): string[] {
  const at = layoutOf(cluster)
  return [
    at.env,
    at.unit,
    ...possibleWrappers(cluster),
    at.formed,
    at.operation,
    at.adopted,
    at.maintained,
    at.takenBack,
    ...featurePaths(cluster, 'text'),
    at.binarySums,
    at.clientCa,
    at.peerCa,
    at.serverCert,
    at.peerCert,
    at.adminCa,
    at.adminCert,
  ]
}

function hashedFiles(cluster: Cluster): string[] {
  const at = layoutOf(cluster)
  const login = loginLayoutOf(cluster)
  return [
    ...textFiles(cluster),
    ...featurePaths(cluster, 'script', 'secret'),
    at.serverKey,
    at.peerKey,
    ...(cluster.auth === undefined ? [] : [at.tokenKey]),
    at.clientCrl,
    at.peerCrl,
    at.adminKey,
    login.program,
    login.password,
  ]
}

function featurePaths(cluster: Cluster, ...kinds: FeatureFile['kind'][]): string[] {
  return featureFiles().flatMap((files) => pathsOf(files.list(cluster), ...kinds))
}

/** Reads all facts about a host that the steps need. Those that cannot change in a run are copied from `before`. */
export function hostProbe(cluster: Cluster, node: Node, before?: ObservedHost): Probe {
  const at = layoutOf(cluster)
  const { data, wal = '', bin, config } = clusterOn(cluster, node).paths
  const folders = [
    bin,
    config,
    at.tlsDir,
    at.adminDir,
    data,
    ...(wal === '' ? [] : [wal]),
    at.stateDir,
    at.readyDir,
    ...rollbackDirs(at),
  ]
  const existence = [
    at.wasReady,
    at.adopting,
    sharedStatePath(cluster),
    ...featurePaths(cluster, 'link'),
    at.etcd,
    at.etcdctl,
    at.etcdutl,
    `${data}/member`,
    `${data}/member/snap`,
    `${data}/member/wal`,
    databaseFile(clusterOn(cluster, node)),
    reclaimedMark(cluster),
  ]
  const { user, group, adminGroup, name } = cluster.service
  const args = [name, user, group, adminGroup, data, wal, config]
  return {
    name: 'host',
    script: {
      text: hostScript,
      args: [
        ...args,
        textFiles(cluster).join(' '),
        hashedFiles(cluster).join(' '),
        [...folders, ...existence].join(' '),
        before?.kind === 'reached' ? settled(before) : '',
        // This file is not text, so its content is read as base64. The peers' list is the same file.
        at.clientCrl,
        [...new Set(listenersOf(node).map(({ port }) => port))].join(' '),
        node.settings['listen-metrics-urls'] ?? '',
        bin,
        // Installed binaries are never compared.
        'kind' in cluster.binaries && cluster.binaries.kind === 'installed' ? '' : at.binarySums,
        requiredUnits(cluster).join(' '),
      ],
    },
  }
}

/**
 * These facts in the format of the script. For variables, the names are enough: their values were checked at the first
 * reading, and may be secrets.
 */
function settled({ recorder, kernel, machine, systemd, hostNames, added, sudoPath = [] }: ReachedHost): string {
  const given = Object.keys(added.environment).map((name) => `${name}=`)
  return [
    '#@ login',
    '0',
    recorder ?? '',
    '#@ system',
    kernel,
    machine,
    systemd,
    '#@ names',
    ...hostNames,
    '#@ manager',
    ...given,
    '#@ sudo-path',
    sudoPath.join(':'),
  ].join('\n')
}

/** Asks the member with its host's etcdctl. All requests run in parallel, and each takes a few seconds at most. */
export function etcdProbe(cluster: Cluster, node: Node): Probe {
  const ports = cluster.nodes.filter(({ name }) => name !== node.name).map(({ peer }) => portInHex(peer.port))
  const own = clusterOn(cluster, node)
  const v2 = atLeast(cluster.version, '3.6') ? [] : [logDirOf(own)]
  const args = [...memberAccess(cluster, node), [...new Set(ports)].join('|'), own.paths.data, ...v2]
  return { name: 'etcd', script: { text: etcdScript, args } }
}

/** Lists all listening sockets, for steps that need to know more than the ports of our member. */
export const socketsProbe: Probe = {
  name: 'sockets',
  script: { text: "grep -h ' 0A ' /proc/net/tcp /proc/net/tcp6 2>/dev/null || :" },
}

/**
 * Before a bootstrap, checks whether members will reach each other's peer ports: a timeout means blocked, a refusal
 * means open. Also finds the host's own firewall.
 */
export function peersProbe(cluster: Cluster, node: Node): Probe {
  const others = cluster.nodes.filter((other) => other.name !== node.name)
  return { name: 'peers', script: peersScriptFor('all', others) }
}

/** Checks the links for the quorum check. Leaves out unreachable hosts, as they do not count, and would cost a timeout. */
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

type PortsMode = 'ports' | 'all'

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
