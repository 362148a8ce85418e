import type { OperationRecord } from '#engine/operation.ts'
import type { EndpointStatus, MemberEntry } from '#etcd/etcdctl-output.ts'
import type { UnmanagedMember } from '#etcd/found-member.ts'
import type { LogIds } from '#etcd/log-ids.ts'
import type { Architecture, NodeName } from '#inventory/model.ts'
import type { ObservedLogin } from './parse/login.ts'

/** The observed state: all that the probes, the scripts that read a host, have found on the hosts of the inventory. */
export interface ObservedState {
  hosts: ReadonlyMap<NodeName, ObservedHost>
}

export type ObservedHost = UnreachableHost | ReachedHost

export interface UnreachableHost {
  kind: 'unreachable'
  error: Error
}

/** All that is known of a host that has answered: its system, our service and files, and its member. */
export interface ReachedHost {
  kind: 'reached'
  /** The name of the program that records whole SSH sessions on this host, if there is one. */
  recorder?: string | undefined
  clock: ObservedClock
  kernel: string
  /** The output of `uname -m`; `architecture` is etcd's name for it. */
  machine: string
  architecture: Architecture | undefined
  /** The version of systemd, or 0 if the host has none. */
  systemd: number
  hostNames: string[]
  addresses: ObservedAddress[]
  /** Which accounts of the service exist. */
  accounts: { user: boolean; group: boolean; adminGroup: boolean }
  unit: ObservedUnit
  added: AddedToService
  dependents?: ObservedDependents | undefined
  /** Packages of the distribution that contain an etcd server, with their status in dpkg's words. */
  packages?: readonly { name: string; status: string }[]
  hasKubeadm?: true
  process: ObservedProcess | undefined
  /** Set if another tool has set up the member, and still runs it. `process` then describes that member's process. */
  found?: UnmanagedMember | undefined
  /** `adopt --revert` has handed the member back to the tool that ran it before, in this run. */
  isReturned?: true
  files: ReadonlyMap<string, ObservedFile>
  /**
   * Entries of the data directory. The next two are those of a separate WAL directory and of the directory for
   * settings.
   */
  dataEntries: string[]
  walEntries: string[]
  configEntries: string[]
  /** The member's directories exist, but the files of its write-ahead log are missing. */
  hasNoLog?: boolean | undefined
  /** The member and cluster IDs in the write-ahead log. Not read if the member is ready, as it reports them itself. */
  logIds?: LogIds | undefined
  /** The member list in the database. Read only if some member is stopped: see `readStoredLists`. */
  storedList?: StoredList | undefined
  /**
   * A unit file with another name than our service's that uses our settings. Read only while our service has no
   * process.
   */
  formerUnit?: string | undefined
  /** The file systems of the data and WAL directories, by directory. */
  space: ReadonlyMap<string, { freeKiB: number; fileSystem: string; freeInodes?: number }>
  /** The same for the other directories that commands write to, with the space that is reserved for root. */
  systemSpace?: ReachedHost['space']
  /** The errors of queries whose facts are missing from this state. */
  failedQueries?: readonly string[]
  /** The ID of the member's process if it was told to end, but hangs on its disk. It is not among `others`. */
  unkillablePid?: string
  mounts: string[]
  /** Mount points of file systems on which nothing can be written, or no program can run. */
  restricted?: ReadonlyMap<string, 'ro' | 'noexec'>
  /** The real paths of standard and data directories that a symbolic link leads to. Parents come first. */
  links?: ReadonlyMap<string, string>
  /** The directories in which sudo looks for commands, if they are known. */
  sudoPath?: readonly string[] | undefined
  fstab: string[]
  /** The installed mount and automount units that may be for a path in `member`. */
  mountUnits?: readonly string[]
  listening: ObservedSocket[]
  /** Other processes that are called etcd or use our data directory. Read only while our service has no process. */
  others: OtherEtcd[]
  /** The output of `ss` about the processes that hold our ports, if the host has `ss`. */
  holders: string
  /** The record that a cluster was bootstrapped on this host. */
  formed: ObservedBootstrapMarker | undefined
  /** The host's record of an unfinished command that can be resumed. */
  operation: OperationRecord | undefined
  /** The member's answers to etcdctl. Undefined if it does not run. */
  etcd: ObservedEtcd | undefined
  /**
   * Set if the member's data belongs to another cluster than that of the other hosts. It holds the member's real
   * answers, while `etcd` reports no answer.
   */
  apart?: { etcd: ObservedEtcd | undefined } | undefined
  /** The size of the database of a stopped member, as it counts for the quota. */
  storedBytes?: number | undefined
  /**
   * Some of the top-level keys in etcd's v2 store. `isServed` is true if the member has listed them, and false if they
   * were found in its files.
   */
  v2?: { keys: readonly string[]; isServed: boolean } | undefined
  /** The units that `service.dropIn` requires, but that systemd cannot load, with the reason. */
  unloadedUnits?: ReadonlyMap<string, UnloadedState>
  /** The answers to the probes of a playbook's steps, by the names of the probes. */
  answers?: ReadonlyMap<string, Answer>
  /** Whether this host reaches the peer ports of the others. Empty if not checked. */
  peers: ReadonlyMap<NodeName, PeerReached>
  /** Like `peers`, for the quorum check, which must also distinguish a refused connection. */
  peerPorts?: ReadonlyMap<NodeName, ObservedPeerPort>
  /** The addresses that this host finds for nodes whose peer address is a name. */
  peerAddresses?: ReadonlyMap<NodeName, string>
  /** The host's own firewall. Absent if not checked. */
  firewall?: ObservedFirewall | undefined
}

/** The member list that a member has stored in its database, as member IDs. */
export interface StoredList {
  voters: readonly string[]
  /** etcd rejects every message of these members, which then exit. */
  removed: readonly string[]
}

export type UnloadedState = 'not-found' | 'masked'

/** The output of a probe's script, and its exit status. */
export interface Answer {
  code: number
  stdout: string
}

/**
 * `rejected` means that a firewall rejected the connection, `blocked` that there was no answer, and `unroutable` that
 * the host has no route to the address.
 */
export type PeerReached = 'open' | 'blocked' | 'rejected' | 'unroutable' | 'unresolved'

export type ObservedPeerPort = PeerReached | 'refused'

export type ObservedFirewall =
  | { kind: 'none' | 'ufw' | 'iptables' }
  | { kind: 'firewalld'; zones: ReadonlyMap<string, string> }
  /** `inet filter input`: the chains that filter new connections. */
  | { kind: 'nft'; chains: readonly string[] }

export interface ObservedAddress {
  address: string
  /** The network device, if known. */
  device: string
  /** The length of its prefix, if known. */
  prefix?: number
  /** The flags that `ip` prints: secondary, dynamic, deprecated, temporary. */
  flags?: readonly string[]
  /** A route names it as the address from which the host connects. */
  isRouteSource?: boolean
}

export interface ObservedSocket {
  address: string
  port: number
}

export interface OtherEtcd {
  pid: string
  /** The systemd unit; empty if there is none. */
  unit: string
  listening: ObservedSocket[]
  /** etcd-deploy has written that unit, for another inventory. */
  isManaged?: true
  /** It is left over from our unit, and hangs on its disk. */
  isUnkillable?: true
  /** The `member` directories in which it has open files. */
  folders: string[]
}

/** The host's clock was read between these two moments of the controller's clock. */
export interface ObservedClock {
  hostMs: number
  earliestMs: number
  latestMs: number
}

export interface ObservedUnit {
  loaded: boolean
  /** An administrator has masked it, so that it cannot start. */
  isMasked?: boolean
  /** systemd's FragmentPath. The next three are its ActiveState, SubState and Result. */
  fragment: string
  active: string
  sub: string
  result: string
  enabled: boolean
  restarts: number
  needsReload: boolean
}

/** Settings for the member's service that come from neither its unit file nor etcd-deploy. */
export interface AddedToService {
  /** Drop-ins, in the order in which systemd looks for them. */
  dropIns: readonly ObservedText[]
  /** Files in `EnvironmentFile=`, with only their variables for etcd. */
  environmentFiles: readonly ObservedText[]
  /** Variables for etcd that systemd gives to every service. */
  environment: Readonly<Record<string, string>>
  /** The lines of systemd's own configuration that set them. */
  environmentLines: readonly ObservedText[]
}

export interface ObservedText {
  path: string
  text: string
}

export interface ObservedProcess {
  executable: string
  /** Seconds since its start. */
  upS: number
  environment: Readonly<Record<string, string>>
  /**
   * The process still has its database or its log open, but the file was deleted: the data is lost when the process
   * exits.
   */
  dataIsDeleted?: true
  /** Absent in a prediction, and for a member that another tool runs. */
  nextStart?: ObservedNextStart
}

/** How the next start of a running member would differ from its process. */
export interface ObservedNextStart {
  /** The present names of the open files of database and log that are not the files at the inventory's paths. */
  lostFiles: readonly string[]
  /** The environment files and units that a drop-in requires, and that the host lacks. */
  lacking: readonly string[]
  processIds: AccountIds
  /** The inventory's user and group, and their IDs, if both exist and the unit names them. */
  account: { user: string | undefined; group: string | undefined }
  accountIds: AccountIds
  /** What that account cannot do with the existing files that etcd needs. */
  denials: readonly Denial[]
  /** The error, if the host could not try that. */
  untried?: string | undefined
}

export interface AccountIds {
  uid: number | undefined
  gid: number | undefined
}

export interface Denial {
  /** `enter` is for a directory on the way to a file. */
  need: 'enter' | 'run' | 'read' | 'write'
  path: string
}

/** The units to which systemd would pass a stop of the member on, directly or not. */
export interface ObservedDependents {
  running: readonly string[]
  /** Those of them that follow a stop in any case, because of `BindsTo=`. A restart spares them too. */
  bound: readonly string[]
  /** Those that a stop of ours has taken down, and that have not run since. */
  stopped: readonly string[]
  /** systemd has failed to answer for one of them. */
  isIncomplete: boolean
}

export interface ObservedFile {
  type: 'file' | 'directory' | 'link' | 'other'
  mode: number
  owner: string
  group: string
  size: number
  modifiedS: number
  sha256?: string
  /** The content, if it was read. That of a revocation list is in base64. */
  text?: string
}

/** The file that marks a host as part of a bootstrapped cluster. It is outside the data directory. */
export interface ObservedBootstrapMarker {
  cluster: string
  clusterId: string
  token: string
  formedAt: string
}

/** What a running member has answered to etcdctl. */
export interface ObservedEtcd {
  /** A linearizable read succeeded, so this member has quorum and has applied all that the leader had committed. */
  healthy: boolean
  /** The quorum has confirmed the linearizable read, but the probe could not log in to get its result. */
  wantsUser?: boolean
  login?: ObservedLogin
  /** The member has reported that it has no leader, although its status needs a login. See `isLeaderless`. */
  lacksLeader?: boolean
  /** Established connections to the peers' ports, as in /proc/net/tcp: `LOCAL REMOTE 01`. Absent if not read. */
  peerConnections?: readonly string[]
  /** The addresses that this host finds for the DNS names of the other nodes. */
  resolved?: readonly ResolvedName[]
  /**
   * The member answers serializable reads, but no linearizable ones, as a learner or a member without a leader does.
   */
  answers?: boolean
  /** The member answers, but rejects even serializable reads. */
  refusesReads?: boolean
  /** The member does not serve, and one of its threads hangs on the disk. */
  waitsForDisk?: true
  /** Set if the member does not serve, and has used up its file descriptors: their limit. */
  exhaustedDescriptors?: number
  /** The member runs 3.3, whose status has no alarms, and the request for them has failed. */
  hidesAlarms?: boolean
  status: EndpointStatus | undefined
  members: MemberEntry[] | undefined
  clusterId: string | undefined
  /** The error of etcdctl, if it failed. */
  trouble: string
}

/** One address of a DNS name, both in their canonical form. */
export interface ResolvedName {
  name: string
  address: string
}

/** The state of a host, or undefined if it could not be read. */
export function reached(observed: ObservedState, host: NodeName): ReachedHost | undefined {
  const hostState = observed.hosts.get(host)
  return hostState?.kind === 'reached' ? hostState : undefined
}

/** The reached hosts, by the names of their nodes. */
export function reachedHosts(observed: ObservedState): [NodeName, ReachedHost][] {
  return [...observed.hosts].filter((entry): entry is [NodeName, ReachedHost] => entry[1].kind === 'reached')
}

/** Predicts the state of one host after a change, and leaves `observed` unchanged. */
export function withHost(
  observed: ObservedState,
  host: NodeName,
  change: (before: ReachedHost) => Partial<ReachedHost>,
): ObservedState {
  const before = reached(observed, host)
  if (before === undefined) return observed
  return { ...observed, hosts: new Map(observed.hosts).set(host, { ...before, ...change(before) }) }
}

/** Returns the host's files with these ones added or replaced. `undefined` deletes a file. */
export function withFiles(
  host: ReachedHost,
  files: Iterable<[string, ObservedFile | undefined]>,
): ReachedHost['files'] {
  const after = new Map(host.files)
  for (const [path, file] of files) {
    if (file === undefined) after.delete(path)
    else after.set(path, file)
  }
  return after
}
