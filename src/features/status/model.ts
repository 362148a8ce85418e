import type { Suggesting } from '#base/suggest.ts'
import type { AuthStatus } from '#features/auth/api.ts'
import type { BackupsStatus } from '#features/backups/api.ts'
import type { CertificateDue, CertificateRequestStatus } from '#features/certificates/api.ts'
import type { ClientCertificateStatus } from '#features/clients/api.ts'
import type { DeliveryStatus } from '#features/delivery/api.ts'
import type { JournalStatus } from '#features/journal/api.ts'
import type { MaintenanceStatus } from '#features/maintain/api.ts'
import type { AlarmStatus, ClusterAlarm } from '#observe/cluster-alarms.ts'
import type { Hold } from '#observe/holds.ts'
import type { Integrity } from '#observe/integrity/compare-hashes.ts'
import type { CertificateStatus } from '#observe/member-certificates.ts'
import type { Severity } from '#session/status-section.ts'

/**
 * The object that `etcd-deploy status --json` prints. `null` always means unknown. New keys may be added at any time.
 * `v` increases with incompatible changes.
 */
export interface ClusterStatus extends SectionsJson, Suggesting {
  v: 1
  type: 'status'
  cluster: string
  /** The inventory file, if the command got several. */
  inventory?: string
  /** The time of the reading, RFC 3339. */
  time: string
  /** Hexadecimal, as in etcdctl. */
  clusterId: string | null
  /** True if a host has files of this cluster, or if `pki/` records a member whose host could not be read. */
  deployed: boolean
  /** Present if the hosts have split into several clusters. The other keys describe the first one. */
  sides?: { hosts: string[]; clusterId: string; revision: number | null; takesWrites: boolean }[]
  quorum: QuorumStatus
  /** Absent if the inventory has no zones. */
  zones?: ZoneStatus[]
  /** The highest raft term and revision of all members. */
  raftTerm: number | null
  revision: number | null
  members: MemberStatus[]
  /** All active alarms, also those of removed members. Each of them stops all writes. */
  alarms: ClusterAlarm[] | null
  /** Only with `--deep`. */
  integrity?: Integrity
  /** Failed connections between two running members. `otherWay` is true if `to` can connect to `from`. */
  brokenLinks: BrokenLink[]
  /** The unfinished operation, if any. `finish` is the command that resumes it. */
  operation: OperationStatus | null
  drift: DriftStatus
  warnings: {
    /** See docs/troubleshooting.md. Absent if the condition has no code of its own. */
    code?: string | undefined
    host: string | null
    message: string
    next: string[]
    /** `error` makes the exit code 1, and `attention` 4. A `note` leaves it alone. */
    severity: Severity
    /** Present if the severity is `error`. */
    isError?: true
    /** Present if the severity is `attention`. */
    needsAttention?: true
  }[]
  /**
   * The exit code of the command. 0 means healthy, and 1 that something is broken. 4 means that an outage or a
   * loss follows if nobody acts, or that a check of that kind could not run.
   */
  exitCode: 0 | 1 | 4
}

/** The keys of `ClusterStatus` that features such as backups or authentication add. */
export interface SectionsJson {
  certificatesDue: CertificateDue[]
  /** Certificates that wait for a person to sign them. Absent if there are none or this controller has no `pki/`. */
  certificateRequests?: CertificateRequestStatus[]
  /** The client certificates on their machines. Absent if no client has `deliver`. */
  deliveries?: DeliveryStatus[]
  /** The certificates of clients without `deliver`. Absent if there are none, or if this controller has no `pki/`. */
  clientCertificates?: ClientCertificateStatus[]
  /** Null if the inventory sets no `backup`, or if no host could be read. */
  backups: BackupsStatus | null
  /** The hosts whose backups could not be listed, so that `backups` leaves them out. Absent if there are none. */
  backupsUnread?: string[]
  /** Present if the inventory says `backup: false`. */
  backupsOff?: true
  /** Absent if the inventory sets no `backup.journal`, or if no host could be read. */
  journal?: JournalStatus
  /** Users and roles. Absent if the inventory has no `auth`. */
  auth?: AuthStatus
  /** The protections that the inventory turns off, such as TLS or compaction. Absent if there are none. */
  turnedOff?: string[]
  /**
   * The runs of the scheduled command `maintain`. Absent if the hosts know of none, unless an external CA decides the
   * lifetimes of the certificates.
   */
  maintenance?: MaintenanceStatus
}

export interface QuorumStatus {
  voters: number
  /** The voters that were observed to be healthy. */
  healthy: number
  /** The voters that could not be reached, and may be healthy too. `survives` counts them as failed. Absent if 0. */
  unknown?: number
  /** The votes that a write needs. */
  needed: number
  /**
   * The number of voters that can fail before writes stop, over the links that work. If negative, that many are already
   * missing. A voter with `dataDeleted` may end by itself at any time, so it lowers this number, but not below 0.
   */
  survives: number
  /** The voters that must not fail, because links between the others are down. Absent if there are none. */
  critical?: string[]
  /** Whether the cluster, as it is now, survives the loss of any one zone. Absent if the inventory has no zones. */
  survivesAnyZone?: boolean
}

export interface ZoneStatus extends Suggesting {
  name: string
  /** The names of its nodes. */
  members: string[]
  voters: number
  /** The healthy voters of the other zones that reach each other. */
  votesLeft: number
  /** Whether the cluster, as it is now, keeps its quorum without this zone. */
  survivesLoss: boolean
  /** Whether it would if all voters were healthy. If not, only another placement of the members helps. */
  placementSurvivesLoss: boolean
  /** Present if it is the inventory's `leaderZone`. */
  wantsLeader?: true
  /** None of its hosts can be reached, and none is held. */
  unreachable: boolean
  /** What to do if it is unreachable. */
  next: string[]
}

export interface MemberStatus extends Suggesting {
  name: string
  /** Hexadecimal. */
  id: string | null
  inInventory: boolean
  /** Absent if its node has none. */
  zone?: string
  role: 'leader' | 'voter' | 'learner' | null
  health: Health
  /** Why it is not healthy, or a note if its health was not checked in the usual way. */
  trouble: string | null
  /** What to do if its host is unreachable. */
  next: readonly string[]
  hostReached: boolean
  /** Present from `stop --hold` until `start --on`: who keeps it stopped, since when and why. */
  hold?: Hold
  /** Present if it runs on files that were deleted, so that it could not start again. */
  dataDeleted?: true
  version: string | null
  db: { sizeBytes: number; inUseBytes: number | null; quotaBytes: number | null } | null
  alarms: AlarmStatus[] | null
  /** `lag` is the number of entries that the leader has committed and this member has not yet applied. */
  raft: { term: number; index: number; appliedIndex: number | null; lag: number | null } | null
  /** The connections from this member to the others. The opposite direction is in the `links` of the others. */
  links: { to: string; up: boolean }[] | null
  /** Why `links` is unknown. */
  linksNotSeen: string | null
  upSeconds: number | null
  /** The certificates of its client port (`server`) and its peer port. Empty if TLS is off. */
  certificates: CertificateStatus[]
}

/**
 * `healthy`: serves reads and writes. `alarm`: counts for the quorum, but its alarm stops writes. `unhealthy`: runs,
 * but does not serve. `starting`: waits for its peers. `stopped`: does not run. `unreachable`: answers neither on its
 * host nor to another member. `absent`: in the inventory, but not a member of the cluster. `held`: a person
 * keeps it stopped.
 */
export type Health = 'healthy' | 'alarm' | 'unhealthy' | 'starting' | 'stopped' | 'unreachable' | 'absent' | 'held'

export interface BrokenLink {
  from: string
  to: string
  otherWay: boolean | null
}

/** An operation is a change in several stages, such as an upgrade. It is recorded, so that it can be resumed. */
export interface OperationStatus extends Suggesting {
  name: string
  finish: string
  /** The command that cancels the operation if it has changed nothing yet. Null if it cannot be cancelled. */
  abort: string | null
  since: string
  controller: string
  /** The hosts with its record. `this machine` means the record beside the inventory. */
  seenOn: string[]
  /** Present if only hosts have the record. Root on one of them may have invented it. */
  claimed?: true
  /** A text that describes its current stage. */
  stands: string | null
  /** Present while a run holds the locks of the hosts: its user, machine and command. */
  runBy?: string
}

/** Drift is any difference between the hosts and the inventory. */
export interface DriftStatus {
  /** Why drift is unknown. Null if it is known for all members with `hostReached`. */
  notSeen: string | null
  /** The changes that `up` would make. */
  changes: { host: string; what: string; why: string; restarts: boolean }[]
  /** The reasons why `up` would refuse. */
  refused: { code: string; host: string | null; message: string; next: string[] }[]
}
