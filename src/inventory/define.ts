import type { Settings } from '../etcd/settings/settings.ts'
import type { PathPreset } from './paths/path-presets.ts'

/** Adds types to an inventory, so that your editor completes and checks it. Returns it unchanged. */
export function defineInventory(inventory: Inventory): Inventory {
  return inventory
}

/** Describes one etcd cluster. Only `cluster`, `version` and `nodes` are required. */
export interface Inventory {
  /** Name of the cluster, used in certificates and in files on the hosts; `down` asks you to type it. Letters, digits, `.`, `_`, `-`. */
  cluster: string
  /** etcd's full version, 3.3 or later: `'3.6.17'`. */
  version: string
  /** The members, by their names in etcd (`--name`). Use an odd number, best three or five. */
  nodes: Record<string, NodeOptions>
  /** How to reach the hosts. Each key in a node's own `ssh` overrides it. */
  ssh?: SshOptions
  /** Source of etcd's binaries, for all hosts or for each architecture. Default: `'official'`. */
  binaries?: Binaries
  /** etcd's flags, without the dashes: https://etcd.io/docs/latest/op-guide/configuration/ */
  settings?: Settings
  /** Certificates. Default: mutual TLS with ECDSA P-256 keys. */
  tls?: TlsOptions
  /** Directories on the hosts: one for everything, or each by itself. Absolute paths of letters, digits, `.`, `_`, `-`, `+`, `@`. */
  paths?: PathPreset | PathOptions
  /** The systemd unit, its user and its groups. */
  service?: ServiceOptions
  /** Backups that the hosts save by themselves. Default: none. */
  backup?: BackupOptions
  /** Users and roles of etcd. Default: none, so every client may read and change all keys. */
  auth?: AuthOptions
  /** Keeps `pki/` and the inventory on the hosts too, encrypted, so that any controller can take over. Default: only on this controller. */
  state?: StateOptions
}

export interface StateOptions {
  /** Encrypts the state. `etcd-deploy state passphrase --generate` prints a good one. */
  passphrase: SecretOption
}

export interface AuthOptions {
  /** The user root. etcd-deploy needs its password if no certificate is a login: with `tls.mode` `'server'` or `'off'`. */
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

/** A prefix (`''`: all keys), a single key, or the keys from `from` up to but without `to`. Without `to`, the range has no end. */
export type Keys = string | { key: string } | { from: string; to?: string }

export interface UserOptions {
  /** Names in `auth.roles`, or `'root'`. */
  roles: string[]
  /** Default: none; the user logs in by a certificate with its name as common name. `'keep'`: the password that etcd has already. */
  password?: SecretOption | 'keep'
}

export interface BackupOptions {
  /** Time between two backups on each host: `'30m'`, `'6h'`, `'1d'`. */
  every: string
  /** How many backups each host keeps: the last ones, and the newest of each day and week. Default: `{ last: 8, daily: 14, weekly: 8 }`. */
  keep?: { last?: number; daily?: number; weekly?: number }
  /** Time between two runs that save all changes since the last one, for a restore to a point in time: `'1m'`. Default: none. */
  journal?: string
  /** Time between two tests that restore the newest backup: `'7d'`. Default: none. */
  test?: string
  /** Directory on the hosts. Default: `/var/backups/etcd`, or with another `service.name` instead of `etcd`. */
  directory?: string
  /** If this directory exists on a host, the timers write metrics into it. Default: `/var/lib/prometheus/node-exporter`. */
  metricsDirectory?: string
  /** Command that copies each backup to another place. `{file}` is its path, `{name}` a unique name, `{secrets}` the directory of `secrets`. */
  copyWith?: string[]
  /** Files for `copyWith`, by their names on the hosts. Only root can read them there. */
  secrets?: Record<string, { env: string } | { file: string }>
}

export interface NodeOptions {
  /** IP address or DNS name where members and clients reach the node. Required unless `peer` and `client` have their own. */
  address?: string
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
  /** IP addresses in `--listen-peer-urls`. Default: `address`; `127.0.0.1` for `localhost`, and `0.0.0.0` for other DNS names. */
  listen?: string | string[]
}

export interface ClientOptions {
  /** Address or DNS name where etcd-deploy and the other hosts reach the member. Default: the node's `address`. */
  address?: string
  /** Default: 2379. */
  port?: number
  /** IP addresses in `--listen-client-urls`. Default: `address`; `127.0.0.1` for `localhost`, and `0.0.0.0` for other DNS names. */
  listen?: string | string[]
  /** `true`: also listen on 127.0.0.1 (default); `false`: only on `listen`; `'http'`: on loopback without TLS, for every user of the host. */
  loopback?: boolean | 'http'
  /** Addresses or DNS names in `--advertise-client-urls`, which etcd gives to clients. Default: `address`. */
  advertise?: string | string[]
}

export interface SshOptions {
  /** SSH client: the library `ssh2` (default), or `openssh`, the installed `ssh`, for SSH certificates, FIDO keys, GSSAPI and PKCS#11. */
  transport?: 'ssh2' | 'openssh'
  /** Address or DNS name of the SSH server, or a `Host` in the OpenSSH configuration. Default: the node's `address`. */
  host?: string
  /** Default: 22, or from `config`. */
  port?: number
  /** SSH user. Default: your own user name, or from `config`. */
  user?: string
  /** Private key files, tried in this order. Default: `~/.ssh/id_ed25519`, `id_ecdsa` and `id_rsa`, if they exist, or from `config`. */
  key?: string | string[]
  /** For password and keyboard-interactive login. */
  password?: SecretOption
  /** For encrypted keys. */
  passphrase?: SecretOption
  /** SSH agent: `true` uses the one at SSH_AUTH_SOCK, a path the one at that socket, `false` none. Default: SSH_AUTH_SOCK, if set. */
  agent?: boolean | string
  /** Jump hosts, nearest first: `'user@host:port'` or a record. They inherit user, key and agent from the host behind. `false`: none. */
  jump?: false | Jump | Jump[]
  /** OpenSSH client configuration to read; the inventory overrides it. `false`: none. Default: `~/.ssh/config`, if it exists. */
  config?: string | false
  /** Files with host keys. Default: `~/.ssh/known_hosts` and `/etc/ssh/ssh_known_hosts`. */
  knownHosts?: string | string[]
  /** How to become root: `true`: sudo; `{ password }`: sudo with a password; `false`: never. Default: `true`, unless `user` is root. */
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
  /** With `mode: 'mutual'`: whether the common name of a client certificate is a user of etcd (`--client-cert-auth`). Default: `true`. */
  clientCertAuth?: boolean
  /** `false`: the certificates of members contain IP addresses only from `sans` and `client.advertise`, so every address of a node must be a DNS name. Default: `true`. */
  ipAddresses?: boolean
  /** Serial numbers, in hex, of certificates to revoke, also of those that another tool has issued. A revocation is permanent. */
  revoked?: string[]
  /** Type of the key of each new certificate. Default: `ecdsa-p256`. */
  key?: 'ecdsa-p256' | 'ecdsa-p384' | 'rsa-2048' | 'rsa-3072' | 'rsa-4096'
  /** Subject fields of every certificate, the CA included. */
  subject?: SubjectOptions
  /** Additional names and addresses in every member's server certificate. */
  sans?: string[]
  /** `each`: one certificate for each member (default); `shared`: one certificate that names all members. */
  certificates?: 'each' | 'shared'
  /** Days that a member or client certificate is valid. Default: 365. */
  leafDays?: number
  /** Years that a CA is valid. Default: 10. */
  caYears?: number
  /** Client certificates to issue, by file name. */
  clients?: Record<string, ClientCertificateOptions>
  /** The files of the certificate authority (CA) on the controller. */
  pki?: PkiOptions
  /** A CA that keeps its key signs the certificates, instead of a CA of etcd-deploy. */
  signer?: SignerOptions
}

export interface SignerOptions {
  /** File with the certificate of the CA that signs. Members trust only this one, even if the file has its chain too. */
  ca: string
  /** A command on the controller that signs one request: `['./sign.sh', '{request}', '{certificate}', '{use}']`. Without it, a person signs. */
  signWith?: string[]
  /** `['server']`: it signs only the certificates that clients see, as it also signs for others. Default: all three. */
  for?: ('server' | 'peer' | 'client')[]
  /** `needed`: requests leave out names that etcd does not need, such as localhost. Default: `all`. */
  names?: 'all' | 'needed'
  /** For one run of `signWith`. Default: `'1m'`. */
  timeout?: Timeout
}

export interface ClientCertificateOptions extends SubjectOptions {
  /** Common name: the user in etcd, if its authentication is enabled. `false`: none, for clients of the JSON gateway with a password. */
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
  /** Directory for the write-ahead log, best on its own disk; etcd uses `member` in it (`--wal-dir`). Default: in the data directory. */
  wal?: string
  /** Directory of the commands `etcdctl` and `etcdutl` for people. Default: `/usr/local/bin`, or a place that fits the host. */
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
  /** Additional lines in the `[Service]` section of the unit: `'CPUWeight=500'`. */
  dropIn?: string[]
}

export interface PkiOptions {
  /** Directory of the CA; a relative path starts at the inventory. Default: `pki`. */
  dir?: string
  /** Passphrase of the CA's private key, needed only to sign, and for the trial of `maintain`. */
  passphrase?: SecretOption
}
