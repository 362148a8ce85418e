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

/**
 * Turns the inventory, as the user has written it, into the `Cluster` that all commands use: fills in defaults and
 * converts units. The inventory must have passed all checks, so fallbacks such as `?? NaN` only satisfy the types.
 */
export function toCluster(inventory: Inventory, warnings: string[], environment: Surroundings): Cluster {
  const versionCheck = checkVersion(inventory.version)
  const version = 'version' in versionCheck ? versionCheck.version : inventory.version
  const { concurrency = 10, timeouts, ...ssh } = inventory.ssh ?? {}
  const normalized = { ...inventory, version, ssh }
  const nodes = Object.entries(inventory.nodes).map(([name, node]) =>
    memberNode(name, node, normalized, timeouts ?? {}, environment),
  )
  const deliveries = deliveriesOf(inventory, nodes, environment)
  const passphrase = secretSource(
    inventory.state?.passphrase,
    `passphrase of the shared state of ${inventory.cluster}`,
    environment,
  )
  const service = plainOf('service', inventory.service ?? {})
  return {
    // `plainOf` copies the keys of a section that need no conversion, and adds their defaults.
    ...plainOf('inventory', inventory),
    name: inventory.cluster,
    version,
    nodes,
    binaries: binariesOf(inventory.binaries ?? 'official', environment),
    tls: tlsOf(inventory.tls ?? {}),
    paths: pathsOf(inventory),
    service,
    pki: pkiOf(inventory, environment),
    ...backupKeysOf(inventory, service.name, environment),
    ...(inventory.auth && { auth: authOf(inventory.auth, inventory.cluster, environment) }),
    ...(passphrase && { state: stateOf(passphrase, inventory) }),
    ...(deliveries.length > 0 && { deliveries }),
    concurrency,
    timeouts: timeoutsOf(timeouts ?? {}),
    file: environment.file,
    warnings,
  }
}

function memberNode(
  name: string,
  node: NodeOptions,
  inventory: Inventory,
  timeouts: TimeoutOptions,
  environment: Surroundings,
): Node {
  const peer = endpoint(node, 'peer')
  const client = endpoint(node, 'client')
  const { timeouts: nodeTimeouts, ...ssh } = node.ssh ?? {}
  // The endpoints that listen on loopback only because their address is `localhost`.
  const localByDefault = (['peer', 'client'] as const).filter(
    (kind) => ({ peer, client })[kind].address === 'localhost' && node[kind]?.listen === undefined,
  )
  return {
    ...plainOf('node', node),
    name,
    peer,
    client: { ...client, advertise: [node.client?.advertise ?? client.address].flat().map(canonicalAddress) },
    sans: (node.sans ?? []).map(canonicalAddress),
    ssh: sshTarget(name, node.address ?? client.address, inventory.ssh ?? {}, ssh, environment),
    timeouts: timeoutsOf({ ...timeouts, ...nodeTimeouts }),
    settings: checkSettings({ ...inventory.settings, ...node.settings }, inventory.version).values,
    ...nodePaths(node),
    ...(localByDefault.length > 0 && { localByDefault }),
    ...(node.paths?.found !== undefined && { foundData: canonicalPath(node.paths.found) }),
  }
}

/**
 * The node's own directories. If it has none, the result has no `paths` key, not even an empty one, because nodes are
 * also stored as JSON in `pki/`, the controller's directory of keys and records.
 */
function nodePaths({ paths: { data, wal } = {} }: NodeOptions): Pick<Node, 'paths'> {
  if (data === undefined && wal === undefined) return {}
  return {
    paths: {
      ...(data === undefined ? {} : { data: canonicalPath(data) }),
      ...(wal === undefined ? {} : { wal: canonicalPath(wal) }),
    },
  }
}

function binariesOf(binaries: Binaries, environment: Surroundings): Cluster['binaries'] {
  if (isSource(binaries)) return sourceOf(binaries, environment)
  const sources = Object.entries(binaries) as [string, BinariesSource][]
  return Object.fromEntries(sources.map(([architecture, source]) => [architecture, sourceOf(source, environment)]))
}

/** Whether `binaries` is one source for all hosts, and not a record with a source for each architecture. */
function isSource(binaries: Binaries): binaries is BinariesSource {
  return typeof binaries === 'string' || ['mirror', 'file', 'folder', 'installed'].some((key) => key in binaries)
}

function sourceOf(source: BinariesSource, environment: Surroundings): BinarySource {
  if (typeof source === 'string') return { kind: source }
  if ('folder' in source)
    return { kind: 'folder', path: localPath(source.folder, environment.home, environment.folder) }
  if ('installed' in source) return { kind: 'installed', path: canonicalPath(source.installed) }
  const pinned = source.sha256 === undefined ? {} : { sha256: source.sha256.toLowerCase() }
  if ('mirror' in source) return { kind: 'mirror', url: source.mirror, ...pinned }
  return { kind: 'file', path: localPath(source.file, environment.home, environment.folder), ...pinned }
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

/** Lists where client certificates are installed: one entry for each machine in `tls.clients.NAME.deliver.to`. */
function deliveriesOf({ tls, ssh = {} }: Inventory, nodes: readonly Node[], environment: Surroundings): Delivery[] {
  const machineOf = ({ timeouts, ...machineSsh }: MachineOptions): Machine => {
    const name = machineName(machineSsh)
    const node = nodes.find((each) => each.name === name)
    if (node !== undefined) return { name, ssh: node.ssh, timeouts: node.timeouts }
    return {
      name,
      ssh: sshTarget(name, machineSsh.host, ssh, machineSsh, environment),
      timeouts: timeoutsOf({ ...ssh.timeouts, ...timeouts }),
    }
  }
  return Object.entries(tls?.clients ?? {}).flatMap(([client, { deliver }]) => {
    if (deliver === undefined) return []
    const { to, directory, owner = 'root', reloadWith } = deliver
    const destination = {
      client,
      directory: canonicalPath(directory),
      owner: String(owner),
      ...(reloadWith && { reloadWith }),
    }
    return to.map((entry) => ({
      ...destination,
      machine: machineOf(typeof entry === 'string' ? parseJump(entry) : entry),
    }))
  })
}

/**
 * With `state`, the hosts keep an encrypted copy of `pki/` and of the inventory. `declared` is the inventory as
 * written, for that copy. It is not enumerable, so that two clusters compare equal if they mean the same, however their
 * files are written.
 */
function stateOf(passphrase: SecretSource, declared: Inventory): NonNullable<Cluster['state']> {
  return Object.defineProperty({ passphrase, declared }, 'declared', { enumerable: false })
}

function pkiOf({ cluster: name, tls }: Inventory, environment: Surroundings): Cluster['pki'] {
  const passphrase = secretSource(tls?.pki?.passphrase, `passphrase of the CA key of ${name}`, environment)
  return {
    dir: localPath(tls?.pki?.dir ?? 'pki', environment.home, environment.folder),
    ...(passphrase && { passphrase }),
    ...(tls?.signer && { signer: signerOf(tls.signer, environment) }),
  }
}

function pathsOf({ paths, binaries }: Inventory): Paths {
  const installedFolder = installedFolders(binaries)[0]?.folder
  const { bin, config, data, wal, wrapper } = pathOptions(paths)
  const defaults = defaultPaths(paths)
  return {
    bin: canonicalPath(bin ?? installedFolder ?? defaults.bin),
    config: canonicalPath(config ?? defaults.config),
    data: canonicalPath(data ?? defaults.data),
    ...(wal === undefined ? {} : { wal: canonicalPath(wal) }),
    ...(wrapper === undefined ? {} : { wrapper: canonicalPath(wrapper) }),
  }
}

/**
 * Backups are on by default. If the default backup directory is inside one of the cluster's `paths`, the cluster gets
 * no backups, because a default must not make an inventory invalid.
 */
function backupKeysOf(
  inventory: Inventory,
  service: string,
  environment: Surroundings,
): Pick<Cluster, 'backup' | 'noBackup'> {
  if (inventory.backup === false) return { noBackup: 'off' }
  if (inventory.backup !== undefined) return { backup: backupOf(inventory.backup, service, environment) }
  const backup = backupOf({}, service, environment)
  const [collision] = directoryCollisions(inventory, backup.directory)
  return collision === undefined ? { backup: { ...backup, isDefault: true } } : { noBackup: { collision } }
}

function backupOf(backup: BackupOptions, service: string, environment: Surroundings): Backup {
  const { every = '6h', test = '7d', journal, directory, metricsDirectory, copyWith, secrets } = backup
  const sources = Object.entries(secrets ?? {}).flatMap(([name, option]): [string, SecretSource][] => {
    const source = secretSource(option, name, environment)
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

function authOf(auth: AuthOptions, clusterName: string, environment: Surroundings): Auth {
  const { root, roles = {}, users = {}, tokenTtl } = auth
  const label = (user: string): string => `password of etcd's user ${user} in ${clusterName}`
  const rootPassword = secretSource(root?.password, label('root'), environment)
  return {
    ...plainOf('auth', auth),
    ...(rootPassword && { root: { password: rootPassword } }),
    ...(tokenTtl !== undefined && { tokenTtl }),
    roles: Object.fromEntries(
      Object.entries(roles).map(([name, role]) => [name, { read: [], write: [], readWrite: [], ...role }]),
    ),
    users: Object.fromEntries(
      Object.entries(users).map(([name, user]): [string, AuthUser] => {
        const password = user.password === 'keep' ? 'keep' : secretSource(user.password, label(name), environment)
        return [name, { roles: [...new Set(user.roles)], ...(password && { password }) }]
      }),
    ),
  }
}

function timeoutsOf({ connect, command, start }: TimeoutOptions): Timeouts {
  const ms = (value: number | string): number => timeoutMs(value) ?? NaN
  return { connectMs: ms(connect ?? '20s'), commandMs: ms(command ?? '2m'), startMs: ms(start ?? '5m') }
}
