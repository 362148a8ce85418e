import type { Secret } from '#base/secret.ts'
import type { UnmanagedMember } from '#etcd/found-member.ts'
import type { ClientCertificateOptions, RoleOptions, SubjectOptions } from './define.ts'
import type { Plain } from './plain-keys.ts'

/**
 * The inventory after all checks, with defaults and converted units. All code except the loader uses this form.
 * `Plain<…>` adds the keys of a section that need no conversion; define.ts describes them.
 */
export interface Cluster extends Plain<'inventory'> {
  name: string
  /** etcd version, exact: `3.6.18`. */
  version: string
  nodes: Node[]
  /** Source of etcd's binaries, for all hosts or for each architecture. */
  binaries: BinarySource | Partial<Record<Architecture, BinarySource>>
  tls: Tls
  paths: CommonPaths
  service: Service
  /** The controller's directory of CAs, certificates and keys, called `pki/` elsewhere. */
  pki: { dir: string; passphrase?: SecretSource; signer?: Signer }
  backup?: Backup
  /**
   * Why `backup` is absent. `off`: the inventory says `false`. `collision`: the default directory for backups would be
   * in one of `paths`.
   */
  noBackup?: 'off' | { collision: string }
  auth?: Auth
  /**
   * Present if the hosts keep an encrypted copy of `pki/` and the inventory, so that another controller can take over.
   * `declared` is the inventory as its file exports it.
   */
  state?: { passphrase: SecretSource; declared: object }
  /** Absent if no client has `deliver`. */
  deliveries?: Delivery[]
  concurrency: number
  timeouts: Timeouts
  /** Absolute path of the inventory. Operation records are stored beside it. */
  file: string
  warnings: string[]
  /** Set only while the command `maintain` runs, which renews certificates unattended. */
  isMaintained?: true
}

/** The users and roles that etcd must have, besides the user root and the role root. */
export interface Auth extends Plain<'auth'> {
  root?: { password: SecretSource }
  roles: Readonly<Record<string, Required<RoleOptions>>>
  users: Readonly<Record<string, AuthUser>>
  /**
   * How long a login to etcd stays valid. Absent for the default, as in the inventories that earlier releases stored.
   */
  tokenTtl?: string
}

export interface AuthUser {
  roles: readonly string[]
  /** Absent: the user logs in by its certificate. `keep`: etcd has a password that etcd-deploy does not know. */
  password?: SecretSource | 'keep'
}

/** Backups that the hosts save by themselves. */
export interface Backup extends Plain<'backup'> {
  /** Set if the inventory has no `backup`. */
  isDefault?: true
  everyS: number
  /** The time between two tests of a restore. A stored record of the inventory may lack it. */
  testS?: number
  /** The time between two runs that save the journal, the log of the writes between backups. */
  journalS?: number
  /** On the hosts. */
  directory: string
  /** The directory of the textfile collector of node_exporter, on the hosts. */
  metricsDirectory: string
  /** The words of a command that copies a backup to another place. */
  copyWith?: readonly string[]
  /** Files for that command, by their names on the hosts. */
  secrets: Readonly<Record<string, SecretSource>>
}

/** Where one client certificate is installed on one machine. */
export interface Delivery {
  client: string
  machine: Machine
  directory: string
  /** The name or ID of a user. */
  owner: string
  /** The words of a command that runs on the machine after the files have changed. */
  reloadWith?: readonly string[]
}

/** The host of a node, or another machine on which a client runs. */
export type Machine = Pick<Node, 'name' | 'ssh' | 'timeouts'>

export type NodeName = string
export type Architecture = 'amd64' | 'arm64' | 'ppc64le' | 's390x'

export interface Node extends Plain<'node'> {
  /** etcd's member name. */
  name: NodeName
  peer: PeerEndpoint
  client: ClientEndpoint
  /** Additional names and addresses in this member's certificates. */
  sans: string[]
  ssh: SshTarget
  /** The cluster's timeouts, overridden by the node's own `ssh.timeouts`. */
  timeouts: Timeouts
  /** etcd's flags for this member, merged from both `settings`: name without dashes → value in etcd's own form. */
  settings: Readonly<Record<string, string>>
  /** Directories that replace those of the cluster, if the inventory sets them for this node. */
  paths?: Partial<Pick<Paths, 'data' | 'wal'>>
  /**
   * The data directory of an etcd that another tool still runs, if etcd-deploy's own unit could not use that directory.
   */
  foundData?: string
  /** The endpoints at `localhost` for which the inventory sets no `listen`. Absent if there are none. */
  localByDefault?: ('peer' | 'client')[]
  /**
   * The name at which the host reaches its member, if the certificate lacks the local address. It is set only while the
   * files of a host are computed.
   */
  dialed?: string
  /**
   * The previous endpoints during an address change. `named`: the member's certificates still contain them. `served`:
   * the member still listens for clients there.
   */
  formerly?: Endpoints & { named: boolean; served?: true }
  /**
   * Set only by commands that have observed this node's member running as set up by another tool, not by etcd-deploy.
   */
  found?: UnmanagedMember
}

/** The addresses and ports of a member. */
export interface Endpoints {
  peer: PeerEndpoint
  client: ClientEndpoint
}

export interface PeerEndpoint {
  /** IP address or DNS name that other members connect to. */
  address: string
  port: number
  /** IP address that etcd listens on. */
  listen: string
  /** Further addresses that etcd listens on. Absent if there are none. */
  alsoListen?: string[]
}

export interface ClientEndpoint {
  address: string
  port: number
  listen: string
  alsoListen?: string[]
  /** Absent: etcd also listens on 127.0.0.1. `http`: it uses no TLS on loopback addresses. */
  loopback?: false | 'http'
  /** Addresses or DNS names that etcd gives to clients. Default: `[address]`. */
  advertise: string[]
}

/**
 * Where etcd comes from: GitHub's releases, a build from source, a web server, a tarball or a directory on the
 * controller, or a directory on the hosts in which the user has `installed` it.
 */
export type BinarySource =
  | { kind: 'official'; sha256?: string }
  | { kind: 'source' }
  | { kind: 'mirror'; url: string; sha256?: string }
  | { kind: 'file'; path: string; sha256?: string }
  | { kind: 'folder'; path: string }
  | { kind: 'installed'; path: string }

export interface Tls extends Plain<'tls'> {
  /** Present if clients need a certificate, but its common name is no user of etcd. */
  clientCertAuth?: false
  /** Present if the certificates of members contain only DNS names. */
  ipAddresses?: false
  /** Serial numbers that `pki/` must have revoked. */
  revoked?: string[]
  /** Set only while TLS is being enabled: which connections still work without it. */
  plain?: { peers: boolean; clients: boolean }
  subject: Subject
  /** Additional names and addresses in every member's server certificate. */
  sans: string[]
  /** Client certificates to issue, besides etcd-deploy's own: name → subject. */
  clients: Record<string, Omit<ClientCertificateOptions, 'deliver'>>
}

/** `tls.signer`: an external CA, which signs our certificate requests and does not share its key. */
export interface Signer {
  /** The path of its certificate. */
  ca: string
  /** The program that signs a request, with its arguments. Absent if a person signs. */
  signWith?: string[]
  /** The error to throw instead of signing, if only another controller's inventory names the signing program. */
  unusable?: { code: string; message: string; next: string[] }
  /** The kinds of certificates that it signs. */
  for: ('server' | 'peer' | 'client')[]
  /**
   * Whether the inventory sets `for` explicitly, which shows that the user has considered which certificates members
   * accept.
   */
  isForChosen: boolean
  /** With `needed`, requests leave out the names that etcd does not need, such as localhost. */
  names: 'all' | 'needed'
  timeoutMs: number
  /** The directory of the inventory, in which `signWith` runs. */
  folder: string
}

export type Subject = SubjectOptions

export interface Paths {
  /** Directory of etcd, etcdctl and etcdutl. */
  bin: string
  /** Directory of the env file and the certificates. */
  config: string
  data: string
  /** Parent directory of the write-ahead log, if the inventory sets one. */
  wal?: string
  /** Directory of the commands `etcdctl` and `etcdutl` for people, if the inventory sets one. */
  wrapper?: string
}

/** The paths of all nodes that have none of their own. */
export interface CommonPaths extends Paths {
  /** @deprecated A node can have its own directory, `node.paths.data`. Code of etcd-deploy uses `clusterOn`. */
  data: string
  /** @deprecated A node can have its own directory, `node.paths.wal`. Code of etcd-deploy uses `clusterOn`. */
  wal?: string
}

/**
 * The cluster as one host sees it: `paths` includes that node's own directories. Only `clusterOn` creates it. Code that
 * uses the data directory must take this type.
 */
export interface HostCluster extends Cluster {
  paths: Paths
  commonPaths: CommonPaths
  foundData?: string | undefined
}

export type Service = Plain<'service'>

export interface Timeouts {
  connectMs: number
  /** For one command on a host that does not stream progress. */
  commandMs: number
  /** For a member to become healthy after its start. */
  startMs: number
}

/** How to reach one node. Secrets are read only when they are needed. */
export interface SshTarget {
  /** SSH client: the library ssh2, or the installed OpenSSH. */
  transport: 'ssh2' | 'openssh'
  host: string
  port: number
  user: string
  key: string[]
  passphrase?: SecretSource
  password?: SecretSource
  /** `SSH_AUTH_SOCK` or a path; false: no agent. */
  agent: string | false
  /** Use only those keys of the agent that `key` lists too. */
  identitiesOnly?: true
  jump: SshTarget[]
  /** OpenSSH's ProxyCommand: a program on the controller whose stdin and stdout are connected to sshd. */
  proxyCommand?: string
  knownHosts: string[]
  /** The name in known_hosts, instead of `host`. */
  hostKeyAlias?: string
  /** OpenSSH client configuration to read; false: none. */
  config: string | false
  /** `{}`: use sudo, unless the SSH user is root. */
  sudo: false | { password?: SecretSource }
  /** Options that the inventory does not set here, which OpenSSH's configuration (`config`) overrides. */
  defaulted: SshKey[]
  /** Only for a jump host: the keys in `defaulted` whose values are inherited from the host behind the jump host. */
  inherited?: readonly SshKey[]
}

/** The name of an SSH option (not a cryptographic key). */
export type SshKey = 'host' | 'port' | 'user' | 'key' | 'agent' | 'jump' | 'config' | 'knownHosts'

/** Where a secret is read from. A secret is never a literal in an inventory. */
export type SecretSource =
  | { from: 'prompt'; label: string }
  | { from: 'env'; name: string }
  | { from: 'file'; path: string }

/** Reads a secret from its source. The CLI asks for it on the terminal only once. */
export type RevealSecret = (source: SecretSource) => Promise<Secret>
