import { parseSeconds } from '#base/duration.ts'
import { checkVersion } from '#etcd/releases/versions.ts'
import { checkSettings } from '#etcd/settings/settings.ts'
import type {
  AuthOptions,
  BackupOptions,
  Binaries,
  BinariesSource,
  Inventory,
  MachineOptions,
  NodeOptions,
  TimeoutOptions,
} from './define.ts'
import { timeoutMs } from './duration.ts'
import { parseJump } from './jump-text.ts'
import { signerLeafDays } from './lifetimes.ts'
import type {
  Auth,
  AuthUser,
  Backup,
  BinarySource,
  Cluster,
  Delivery,
  Machine,
  Node,
  Paths,
  SecretSource,
  Timeouts,
  Tls,
} from './model.ts'
import { canonicalAddress } from './network/address.ts'
import { endpoint } from './network/endpoint.ts'
import { canonicalPath } from './paths/host-path.ts'
import { localPath } from './paths/local-path.ts'
import { defaultPaths, pathOptions } from './paths/path-presets.ts'
import { installedFolders } from './paths/path-rules.ts'
import { plainOf } from './plain-keys.ts'
import { defaultBackupDirectory, directoryCollisions } from './rules/backup.ts'
import { machineName } from './rules/deliveries.ts'
import { signerOf } from './rules/signer.ts'
import { secretSource } from './secret-source.ts'
import { sshTarget, type Surroundings } from './ssh.ts'

/** Fills in defaults and converts units. The inventory must have passed all checks. */
export function cluster(inventory: Inventory, warnings: string[], at: Surroundings): Cluster {
  const checked = checkVersion(inventory.version)
  const version = 'version' in checked ? checked.version : inventory.version
  const { concurrency = 10, timeouts, ...ssh } = inventory.ssh ?? {}
  const all = { ...inventory, version, ssh }
  const nodes = Object.entries(inventory.nodes).map(([name, node]) => memberNode(name, node, all, timeouts ?? {}, at))
  const deliveries = deliveriesOf(inventory, nodes, at)
  const passphrase = secretSource(
    inventory.state?.passphrase,
    `passphrase of the shared state of ${inventory.cluster}`,
    at,
  )
  const service = plainOf('service', inventory.service ?? {})
  return {
    ...plainOf('inventory', inventory),
    name: inventory.cluster,
    version,
    nodes,
    binaries: binariesOf(inventory.binaries ?? 'official', at),
    tls: tlsOf(inventory.tls ?? {}),
    paths: pathsOf(inventory),
    service,
    pki: pkiOf(inventory, at),
    ...backupKeysOf(inventory, service.name, at),
    ...(inventory.auth && { auth: authOf(inventory.auth, inventory.cluster, at) }),
    ...(passphrase && { state: stateOf(passphrase, inventory) }),
    ...(deliveries.length > 0 && { deliveries }),
    concurrency,
    timeouts: timeoutsOf(timeouts ?? {}),
    file: at.file,
    warnings,
  }
}

function memberNode(name: string, node: NodeOptions, all: Inventory, timeouts: TimeoutOptions, at: Surroundings): Node {
  const peer = endpoint(node, 'peer')
  const client = endpoint(node, 'client')
  const { timeouts: own, ...ssh } = node.ssh ?? {}
  const localByDefault = (['peer', 'client'] as const).filter(
    (kind) => ({ peer, client })[kind].address === 'localhost' && node[kind]?.listen === undefined,
  )
  return {
    ...plainOf('node', node),
    name,
    peer,
    client: { ...client, advertise: [node.client?.advertise ?? client.address].flat().map(canonicalAddress) },
    sans: (node.sans ?? []).map(canonicalAddress),
    ssh: sshTarget(name, node.address ?? client.address, all.ssh ?? {}, ssh, at),
    timeouts: timeoutsOf({ ...timeouts, ...own }),
    settings: checkSettings({ ...all.settings, ...node.settings }, all.version).values,
    ...nodePaths(node),
    ...(localByDefault.length > 0 && { localByDefault }),
    ...(node.paths?.found !== undefined && { foundData: canonicalPath(node.paths.found) }),
  }
}

/** The key is absent if the node has the paths of the cluster, as records in `pki/` contain the node. */
function nodePaths({ paths: { data, wal } = {} }: NodeOptions): Pick<Node, 'paths'> {
  if (data === undefined && wal === undefined) return {}
  return {
    paths: {
      ...(data === undefined ? {} : { data: canonicalPath(data) }),
      ...(wal === undefined ? {} : { wal: canonicalPath(wal) }),
    },
  }
}

function binariesOf(binaries: Binaries, at: Surroundings): Cluster['binaries'] {
  if (isSource(binaries)) return sourceOf(binaries, at)
  const sources = Object.entries(binaries) as [string, BinariesSource][]
  return Object.fromEntries(sources.map(([architecture, source]) => [architecture, sourceOf(source, at)]))
}

function isSource(binaries: Binaries): binaries is BinariesSource {
  return typeof binaries === 'string' || ['mirror', 'file', 'folder', 'installed'].some((key) => key in binaries)
}

function sourceOf(source: BinariesSource, at: Surroundings): BinarySource {
  if (typeof source === 'string') return { kind: source }
  if ('folder' in source) return { kind: 'folder', path: localPath(source.folder, at.home, at.folder) }
  if ('installed' in source) return { kind: 'installed', path: canonicalPath(source.installed) }
  const pinned = source.sha256 === undefined ? {} : { sha256: source.sha256.toLowerCase() }
  if ('mirror' in source) return { kind: 'mirror', url: source.mirror, ...pinned }
  return { kind: 'file', path: localPath(source.file, at.home, at.folder), ...pinned }
}

function tlsOf(tls: NonNullable<Inventory['tls']>): Tls {
  return {
    ...plainOf('tls', tls),
    ...(tls.signer !== undefined && { leafDays: tls.leafDays ?? signerLeafDays }),
    ...(tls.clientCertAuth === false && { clientCertAuth: false }),
    ...(tls.ipAddresses === false && { ipAddresses: false }),
    ...(tls.revoked !== undefined && { revoked: tls.revoked }),
    subject: tls.subject ?? {},
    sans: (tls.sans ?? []).map(canonicalAddress),
    clients: Object.fromEntries(
      Object.entries(tls.clients ?? {}).map(([name, { deliver: _, ...client }]) => [name, client]),
    ),
  }
}

function deliveriesOf({ tls, ssh = {} }: Inventory, nodes: readonly Node[], at: Surroundings): Delivery[] {
  const machineOf = ({ timeouts, ...own }: MachineOptions): Machine => {
    const name = machineName(own)
    const node = nodes.find((each) => each.name === name)
    if (node !== undefined) return { name, ssh: node.ssh, timeouts: node.timeouts }
    return {
      name,
      ssh: sshTarget(name, own.host, ssh, own, at),
      timeouts: timeoutsOf({ ...ssh.timeouts, ...timeouts }),
    }
  }
  return Object.entries(tls?.clients ?? {}).flatMap(([client, { deliver }]) => {
    if (deliver === undefined) return []
    const { to, directory, owner = 'root', reloadWith } = deliver
    const place = {
      client,
      directory: canonicalPath(directory),
      owner: String(owner),
      ...(reloadWith && { reloadWith }),
    }
    return to.map((entry) => ({ ...place, machine: machineOf(typeof entry === 'string' ? parseJump(entry) : entry) }))
  })
}

/** `declared` is not enumerable: edits compare what two clusters mean, and not how their files are written. */
function stateOf(passphrase: SecretSource, declared: Inventory): NonNullable<Cluster['state']> {
  return Object.defineProperty({ passphrase, declared }, 'declared', { enumerable: false })
}

function pkiOf({ cluster: name, tls }: Inventory, at: Surroundings): Cluster['pki'] {
  const passphrase = secretSource(tls?.pki?.passphrase, `passphrase of the CA key of ${name}`, at)
  return {
    dir: localPath(tls?.pki?.dir ?? 'pki', at.home, at.folder),
    ...(passphrase && { passphrase }),
    ...(tls?.signer && { signer: signerOf(tls.signer, at) }),
  }
}

function pathsOf({ paths, binaries }: Inventory): Paths {
  const installed = installedFolders(binaries)[0]?.folder
  const { bin, config, data, wal, wrapper } = pathOptions(paths)
  const defaults = defaultPaths(paths)
  return {
    bin: canonicalPath(bin ?? installed ?? defaults.bin),
    config: canonicalPath(config ?? defaults.config),
    data: canonicalPath(data ?? defaults.data),
    ...(wal === undefined ? {} : { wal: canonicalPath(wal) }),
    ...(wrapper === undefined ? {} : { wrapper: canonicalPath(wrapper) }),
  }
}

/** The default must not make an inventory invalid, so a cluster whose paths leave no place for it gets no backups. */
function backupKeysOf(inventory: Inventory, service: string, at: Surroundings): Pick<Cluster, 'backup' | 'noBackup'> {
  if (inventory.backup === false) return { noBackup: 'off' }
  if (inventory.backup !== undefined) return { backup: backupOf(inventory.backup, service, at) }
  const backup = backupOf({}, service, at)
  const [collision] = directoryCollisions(inventory, backup.directory)
  return collision === undefined ? { backup: { ...backup, isDefault: true } } : { noBackup: { collision } }
}

function backupOf(backup: BackupOptions, service: string, at: Surroundings): Backup {
  const { every = '6h', test = '7d', journal, directory, metricsDirectory, copyWith, secrets } = backup
  const sources = Object.entries(secrets ?? {}).flatMap(([name, option]): [string, SecretSource][] => {
    const source = secretSource(option, name, at)
    return source === undefined ? [] : [[name, source]]
  })
  return {
    everyS: parseSeconds(every) ?? NaN,
    ...plainOf('backup', backup),
    ...(test !== false && { testS: parseSeconds(test) ?? NaN }),
    ...(journal !== undefined && { journalS: parseSeconds(journal) ?? NaN }),
    directory: canonicalPath(directory ?? defaultBackupDirectory(service)),
    metricsDirectory: canonicalPath(metricsDirectory ?? '/var/lib/prometheus/node-exporter'),
    ...(copyWith !== undefined && { copyWith }),
    secrets: Object.fromEntries(sources),
  }
}

function authOf(auth: AuthOptions, clusterName: string, at: Surroundings): Auth {
  const { root, roles = {}, users = {}, tokenTtl } = auth
  const label = (user: string): string => `password of etcd's user ${user} in ${clusterName}`
  const rootPassword = secretSource(root?.password, label('root'), at)
  return {
    ...plainOf('auth', auth),
    ...(rootPassword && { root: { password: rootPassword } }),
    ...(tokenTtl !== undefined && { tokenTtl }),
    roles: Object.fromEntries(
      Object.entries(roles).map(([name, role]) => [name, { read: [], write: [], readWrite: [], ...role }]),
    ),
    users: Object.fromEntries(
      Object.entries(users).map(([name, user]): [string, AuthUser] => {
        const password = user.password === 'keep' ? 'keep' : secretSource(user.password, label(name), at)
        return [name, { roles: [...new Set(user.roles)], ...(password && { password }) }]
      }),
    ),
  }
}

function timeoutsOf({ connect, command, start }: TimeoutOptions): Timeouts {
  const ms = (value: number | string): number => timeoutMs(value) ?? NaN
  return { connectMs: ms(connect ?? '20s'), commandMs: ms(command ?? '2m'), startMs: ms(start ?? '5m') }
}
