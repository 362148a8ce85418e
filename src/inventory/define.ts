import type { Settings } from '#etcd/settings/settings.ts'
import type { PathPreset } from './paths/path-presets.ts'

/** Adds types to an inventory, so that your editor completes and checks it. Returns it unchanged. */
export function defineInventory(inventory: Inventory): Inventory {
  return inventory
}

/** Describes one etcd cluster. Only `cluster`, `version` and `nodes` are required. */
export interface Inventory {
  /**
   * The name of the cluster, which is used in certificates and in files on the hosts. `down` asks you to type it. It
   * may contain letters, digits, `.`, `_` and `-`.
   */
  cluster: string
  /** etcd's full version, 3.3 or later: `'3.6.18'`, or a pre-release: `'3.8.0-rc.0'`. */
  version: string
  /** The members, by their names in etcd (`--name`). Use an odd number, best three or five. */
  nodes: Record<string, NodeOptions>
  /** The `zone` in which the leader should be. Commands move it there; etcd's own elections ignore this. */
  leaderZone?: string
  /** How to reach the hosts. Each key in a node's own `ssh` overrides it. */
  ssh?: SshOptions
  /** Source of etcd's binaries, for all hosts or for each architecture. Default: `'official'`. */
  binaries?: Binaries
  /** etcd's flags, without the dashes: https://etcd.io/docs/latest/op-guide/configuration/ */
  settings?: Settings
  /**
   * A port that serves only metrics and health, without TLS, on the addresses of each member's client port. Default:
   * none. `etcd-deploy monitoring` adds it.
   */
  metricsPort?: number
  /** Certificates. Default: mutual TLS with ECDSA P-256 keys. */
  tls?: TlsOptions
  /**
   * The directories on the hosts: either one for everything, or each set separately. Paths must be absolute, and may
   * contain letters, digits, `.`, `_`, `-`, `+` and `@`.
   */
  paths?: PathPreset | PathOptions
  /** The systemd unit, its user and its groups. */
  service?: ServiceOptions
  /** Backups that the hosts save by themselves. Default: every 6 hours. `false` turns them off. */
  backup?: BackupOptions | false
  /** Users and roles of etcd. Default: none, so every client may read and change all keys. */
  auth?: AuthOptions
  /**
   * Keeps an encrypted copy of `pki/` and the inventory on the hosts, so that any controller can take over. By default,
   * only this controller has them.
   */
  state?: StateOptions
}

export interface StateOptions {
  /** Encrypts the state. `etcd-deploy state passphrase --generate` prints a good one. */
  passphrase: SecretOption
}

export interface AuthOptions {
  /**
   * The user root. etcd-deploy needs its password if it cannot log in with a certificate: if `tls.mode` is `'server'`
   * or `'off'`, or if `tls.clientCertAuth` is `false`.
   */
  root?: { password: SecretOption }
  /** The keys that each role may read and write. The role `root` is built into etcd. */
  roles?: Record<string, RoleOptions>
  /** The users, by their names in etcd. */
  users?: Record<string, UserOptions>
  /** How long the token of a login with a password is valid: `'15m'`, `'12h'`, `'7d'`. Default: `'1h'`. */
  tokenTtl?: string
}

export interface RoleOptions {
  read?: Keys[]
  write?: Keys[]
  readWrite?: Keys[]
}

/**
 * A prefix, a single key, or the keys from `from` up to but not including `to`. The prefix `''` means all keys. Without
 * `to`, the range has no end.
 */
export type Keys = string | { key: string } | { from: string; to?: string }

export interface UserOptions {
  /** Names in `auth.roles`, or `'root'`. */
  roles: string[]
  /**
   * The user's password. `'keep'` keeps the password that etcd already has. By default, the user has none, and logs in
   * with a certificate whose common name is the user's name.
   */
  password?: SecretOption | 'keep'
}

export interface BackupOptions {
  /** Time between two backups on each host: `'30m'`, `'6h'`, `'1d'`. Default: `'6h'`. */
  every?: string
  /**
   * How many backups each host keeps: the most recent ones, and the newest of each day and of each week. Default:
   * `{ last: 8, daily: 14, weekly: 8 }`.
   */
  keep?: { last?: number; daily?: number; weekly?: number }
  /**
   * How often to save all changes since the previous run, such as `'1m'`. This allows a restore to a point in time.
   * Default: none.
   */
  journal?: string
  /** Time between two tests that restore the newest backup, or `false` for no tests. Default: `'7d'`. */
  test?: string | false
  /** Directory on the hosts. Default: `/var/backups/etcd`, or with another `service.name` instead of `etcd`. */
  directory?: string
  /**
   * If this directory exists on a host, the timers write metrics into it. Default: `/var/lib/prometheus/node-exporter`.
   */
  metricsDirectory?: string
  /**
   * A command that copies each backup to another place. `{file}` stands for the backup's path, `{name}` for a unique
   * name, and `{secrets}` for the directory with the files of `secrets`. For restic, use `{directory}` instead of
   * `{file}`: it has all that a restore needs.
   */
  copyWith?: string[]
  /** Files for `copyWith`, by their names on the hosts. Only root can read them there. */
  secrets?: Record<string, { env: string } | { file: string }>
}

export interface NodeOptions {
  /**
   * The IP address or DNS name at which members and clients reach the node. It is required unless both `peer` and
   * `client` have their own address.
   */
  address?: string
  /** The site, room or rack whose hosts can fail together. Set it on all nodes or on none. It restarts no member. */
  zone?: string
  /** Where the other members reach the node, if that differs. */
  peer?: PeerOptions
  /** Where clients reach the node, if that differs. */
  client?: ClientOptions
  /** Additional names and addresses in this member's server and peer certificates. */
  sans?: string[]
  /** How to reach this host. Each key overrides the same key in the inventory's `ssh`. */
  ssh?: NodeSshOptions
  /** etcd's flags for this member only. They override the inventory's `settings`. */
  settings?: Settings
  /** Directories on this host, if they differ from the inventory's `paths`. */
  paths?: NodePathOptions
}

export interface PeerOptions {
  /** Address or DNS name in `--initial-advertise-peer-urls`. Default: the node's `address`. */
  address?: string
  /** Default: 2380. */
  port?: number
  /**
   * The IP addresses in `--listen-peer-urls`. The default is `address` if that is an IP address, `127.0.0.1` if it is
   * `localhost`, and `0.0.0.0` if it is another DNS name.
   */
  listen?: string | string[]
}

export interface ClientOptions {
  /** Address or DNS name where etcd-deploy and the other hosts reach the member. Default: the node's `address`. */
  address?: string
  /** Default: 2379. */
  port?: number
  /**
   * The IP addresses in `--listen-client-urls`. The default is `address` if that is an IP address, `127.0.0.1` if it is
   * `localhost`, and `0.0.0.0` if it is another DNS name.
   */
  listen?: string | string[]
  /**
   * With `true`, the default, the member also listens on 127.0.0.1. With `false`, it listens only on `listen`. With
   * `'http'`, it listens on loopback without TLS, open to every user of the host.
   */
  loopback?: boolean | 'http'
  /** Addresses or DNS names in `--advertise-client-urls`, which etcd gives to clients. Default: `address`. */
  advertise?: string | string[]
}

export interface SshOptions {
  /**
   * The SSH client. The default is the library `ssh2`. `openssh` uses the installed `ssh`, which supports SSH
   * certificates, FIDO keys, GSSAPI and PKCS#11.
   */
  transport?: 'ssh2' | 'openssh'
  /** Address or DNS name of the SSH server, or a `Host` in the OpenSSH configuration. Default: the node's `address`. */
  host?: string
  /** Default: 22, or from `config`. */
  port?: number
  /** SSH user. Default: your own user name, or from `config`. */
  user?: string
  /**
   * The private key files, which are tried in this order. Default: those of `~/.ssh/id_ed25519`, `id_ecdsa` and
   * `id_rsa` that exist, or the keys from `config`.
   */
  key?: string | string[]
  /** For password and keyboard-interactive login. */
  password?: SecretOption
  /** For encrypted keys. */
  passphrase?: SecretOption
  /**
   * The SSH agent. `true` uses the agent at SSH_AUTH_SOCK, a path uses the agent at that socket, and `false` uses none.
   * Default: SSH_AUTH_SOCK, if it is set.
   */
  agent?: boolean | string
  /**
   * The jump hosts, nearest first, each as `'user@host:port'` or as an object. They inherit user, key and agent from
   * the host behind them. `false` uses no jump host.
   */
  jump?: false | Jump | Jump[]
  /**
   * The OpenSSH client configuration to read, or `false` to read none. The inventory overrides its settings. Default:
   * `~/.ssh/config`, if it exists.
   */
  config?: string | false
  /** Files with host keys. Default: `~/.ssh/known_hosts` and `/etc/ssh/ssh_known_hosts`. */
  knownHosts?: string | string[]
  /**
   * How to become root. `true` uses sudo, `{ password }` uses sudo with a password, and `false` never uses sudo.
   * Default: `true`, unless `user` is root.
   */
  sudo?: boolean | { password: SecretOption }
  /** Number of hosts that are processed at once. Default: 10. */
  concurrency?: number
  timeouts?: TimeoutOptions
}

/** Like `ssh` of the inventory, but without `concurrency`, which applies to all hosts together. */
export type NodeSshOptions = Omit<SshOptions, 'concurrency'>

/** `'user@host:port'` (IPv6: `'user@[fd00::1]:22'`) or a record. */
export type Jump = string | JumpOptions

export interface JumpOptions extends Pick<
  SshOptions,
  'port' | 'user' | 'key' | 'password' | 'passphrase' | 'agent' | 'config' | 'knownHosts'
> {
  host: string
}

/** Milliseconds as a number, or a string with units: `'90s'`, `'1m30s'`. */
export type Timeout = number | string

export interface TimeoutOptions {
  /** For the login to a host. Default: `'20s'`. */
  connect?: Timeout
  /** For one command on a host, without uploads. Default: `'2m'`. */
  command?: Timeout
  /** For a member to become healthy after its start. Default: `'5m'`. */
  start?: Timeout
}

/** Where a secret comes from: `'prompt'` asks on the terminal. The inventory never contains the secret itself. */
export type SecretOption = 'prompt' | { env: string } | { file: string }

export type Binaries = BinariesSource | ArchitectureBinaries

export interface ArchitectureBinaries {
  amd64?: BinariesSource
  arm64?: BinariesSource
  ppc64le?: BinariesSource
  s390x?: BinariesSource
}

export type BinariesSource =
  /** The releases of etcd-io/etcd on GitHub. */
  | 'official'
  /** Built on the controller with its Go toolchain, from the Go module proxy. Needs etcd 3.5 or later. */
  | 'source'
  /** A web server with the same files, SHA256SUMS included: `'https://host/v{version}/{file}'`. */
  | { mirror: string; sha256?: string }
  /** A release tarball on the controller. A relative path starts at the inventory. */
  | { file: string; sha256?: string }
  /** A directory on the controller with etcd, etcdctl and (from 3.5) etcdutl. */
  | { folder: string }
  /** A directory on the hosts where the binaries are already installed; nothing is pushed. */
  | { installed: string }

export interface SubjectOptions {
  /** O of the certificate's subject. */
  organization?: string
  /** OU of the subject. */
  organizationalUnit?: string
  /** C of the subject: two capital letters. */
  country?: string
  /** ST of the subject. */
  province?: string
  /** L of the subject. */
  locality?: string
}

export interface TlsOptions {
  /** `mutual`: clients need a certificate (default); `server`: they need none; `off`: plain http. */
  mode?: 'mutual' | 'server' | 'off'
  /**
   * Sets whether etcd treats the common name of a client certificate as a user (`--client-cert-auth`). It applies with
   * `mode: 'mutual'`. Default: `true`.
   */
  clientCertAuth?: boolean
  /**
   * With `false`, the certificates of members contain only the IP addresses in `sans` and `client.advertise`, so every
   * address of a node must be a DNS name. Default: `true`.
   */
  ipAddresses?: boolean
  /**
   * The serial numbers, in hex, of the certificates to revoke. These may also be certificates that another tool has
   * issued. A revocation is permanent.
   */
  revoked?: string[]
  /** Type of the key of each new certificate. Default: `ecdsa-p256`. */
  key?: 'ecdsa-p256' | 'ecdsa-p384' | 'rsa-2048' | 'rsa-3072' | 'rsa-4096'
  /** Subject fields of every certificate, the CA included. */
  subject?: SubjectOptions
  /** Additional names and addresses in every member's server certificate. */
  sans?: string[]
  /** `each`: one certificate for each member (default); `shared`: one certificate that names all members. */
  certificates?: 'each' | 'shared'
  /** Days that a member or client certificate is valid. Default: 3650, with a signer 365. */
  leafDays?: number
  /** Years that a CA is valid. Default: 20. */
  caYears?: number
  /** Client certificates to issue, by file name. */
  clients?: Record<string, ClientCertificateOptions>
  /** The files of the certificate authority (CA) on the controller. */
  pki?: PkiOptions
  /** A CA that keeps its key signs the certificates, instead of a CA of etcd-deploy. */
  signer?: SignerOptions
}

export interface SignerOptions {
  /** The file with the signing CA's certificate. Members trust only this CA, even if the file has its chain too. */
  ca: string
  /**
   * A command on the controller that signs one request, such as `['./sign.sh', '{request}', '{certificate}', '{use}']`.
   * Without this command, a person signs the requests.
   */
  signWith?: string[]
  /** `['server']`: it signs only the certificates that clients see, as it also signs for others. Default: all three. */
  for?: ('server' | 'peer' | 'client')[]
  /** `needed`: requests leave out names that etcd does not need, such as localhost. Default: `all`. */
  names?: 'all' | 'needed'
  /** For one run of `signWith`. Default: `'1m'`. */
  timeout?: Timeout
}

export interface ClientCertificateOptions extends SubjectOptions {
  /**
   * The common name, which is the user in etcd if authentication is enabled. `false` leaves it out, for clients that
   * use the JSON gateway with a password.
   */
  cn: string | false
  /** Default: `leafDays`. */
  days?: number
  /** Installs the certificate on the machines of the client, and again after each renewal. */
  deliver?: DeliverOptions
}

export interface DeliverOptions {
  /** Names of nodes, and other machines as `'user@host:port'` or with `ssh` settings like those of a node. */
  to: (string | MachineOptions)[]
  /** Directory of `ca.crt`, `NAME.crt` and `NAME.key` on these machines; created if missing. */
  directory: string
  /** The user who can read the key, by name or ID. Default: `root`. */
  owner?: string | number
  /** A command that runs as root after the files have changed: `['systemctl', 'reload', 'patroni']`. */
  reloadWith?: string[]
}

/** Each key overrides the same key in the inventory's `ssh`. */
export interface MachineOptions extends NodeSshOptions {
  /** Address, DNS name, or a `Host` of the OpenSSH configuration. */
  host: string
}

export interface PathOptions {
  /** Directory of etcd, etcdctl and etcdutl. Default: `/opt/etcd/bin`. */
  bin?: string
  /** Directory of etcd's settings and certificates. Default: `/etc/etcd`. */
  config?: string
  /** Data directory (`--data-dir`). Default: `/var/lib/etcd`. */
  data?: string
  /**
   * The directory for the write-ahead log, ideally on its own disk. etcd uses its subdirectory `member` (`--wal-dir`).
   * By default, the log is in the data directory.
   */
  wal?: string
  /**
   * The directory of the commands `etcdctl` and `etcdutl` that people run. Default: `/usr/local/bin`, or another
   * directory that suits the host.
   */
  wrapper?: string
}

/** Each key overrides the same key in the inventory's `paths`. */
export interface NodePathOptions extends Pick<PathOptions, 'data' | 'wal'> {
  /** Written by `adopt`: the data directory of the running etcd, if that cannot be `data`. */
  found?: string
}

export interface ServiceOptions {
  /** Name of the systemd unit, without `.service`. Default: `etcd`. */
  name?: string
  /** User that runs etcd; created if missing. Default: `etcd`. */
  user?: string
  /** Group that runs etcd; created if missing. Default: `etcd`. */
  group?: string
  /** Group whose members may use `etcdctl` on the hosts without sudo; created if missing. Default: `etcd-admin`. */
  adminGroup?: string
  /** GOMAXPROCS of etcd, the number of threads that run Go code at once. Default: chosen by Go. */
  gomaxprocs?: number
  /** Additional lines for the unit's `[Service]` section, or dependencies: `'CPUWeight=500'`, `'After=vpn.service'`. */
  dropIn?: string[]
}

export interface PkiOptions {
  /** Directory of the CA; a relative path starts at the inventory. Default: `pki`. */
  dir?: string
  /** Passphrase of the CA's private key, needed only to sign, and for the trial of `maintain`. */
  passphrase?: SecretOption
}
