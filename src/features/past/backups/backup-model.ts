/** One backup on a host, as the host's backup job has described it in an .info file. */
export interface BackupJson {
  /** Unique on all hosts: `backup fetch` takes it. */
  name: string
  host: string
  /** etcd's ID of the cluster, hexadecimal. */
  clusterId: string
  /** RFC 3339. */
  time: string
  revision: number
  keys: number | null
  sizeBytes: number
  /** The time of the last test that restored it. Null if there was none, or if the backup is suspect. */
  tested: string | null
  /** The time when the user's `copyWith` command copied it elsewhere. Null if it did not. */
  copied: string | null
  /** True if the last attempt to copy it has failed. */
  copyFailed: boolean
  /** The member from which it was saved, or its URL. */
  member: string
  /** The member that had the same keys and values. Null if there was no such comparison. */
  comparedWith: string | null
  /** The reason why a comparison or the check of the alarms could not run. */
  notChecked: string | null
  savedDuringCorrupt: boolean
  /** The reason why its data may be damaged. Only a restore that names such a backup uses it. */
  suspect: string | null
  /** True if its time is later than that of the controller, so a clock was wrong. */
  isFutureDated: boolean
  /** Set if many keys were deleted between this backup and the next. */
  drop: KeyDrop | null
  /** True if the cluster had keys of the v2 API, which no backup contains. */
  lacksV2Keys: boolean
  /** Present if the job has found members whose data differs from that of the others. */
  differingMembers?: string[]
  /** Present if a restore has saved it as the first backup of its new cluster. */
  restore?: {
    request: RestoreRequest
    /** The time in the name of the backup that was restored. Null if the data had no such name. */
    sourceTime: string | null
  }
}

/**
 * What a restore was asked for. `latest`: the newest backup with its journal, the saved log of later writes.
 * `no-journal`: that backup alone. `other`: a moment, or named data.
 */
export type RestoreRequest = 'latest' | 'no-journal' | 'other'

/** A large fall in the number of keys between two backups. It may be an accident, so the earlier one is kept longer. */
export interface KeyDrop {
  /** The number of keys that were left. */
  keys: number
  /** The time of the first backup without the keys. */
  time: string
  /** The host keeps the backup until then, whatever `keep` says. Null if the host has not noticed the drop yet. */
  keptUntil: string | null
}

/** The backups of one host, and the state of its jobs. */
export type BackupHost = ListedHost | UnreadHost

/** A host whose backups could not be listed. */
export interface UnreadHost {
  host: string
  /** The cause. */
  notListed: string
  isUnreachable?: true
}

/** A host that has listed its backups. */
export interface ListedHost {
  host: string
  backups: BackupJson[]
  /** The files that are left out, as `CLUSTER-ID/NAME.db`. These names come from the host, and are not validated. */
  ignored?: string[]
  /** Undefined if the host could not measure it. */
  disk: BackupDisk | undefined
  /** Present if no backup can be written to the directory. */
  directory?: 'missing' | 'read-only'
  /** `backup` or `backup-test`, also if the timer is not installed. */
  stoppedTimers?: string[]
  /** The causes, if the last run of a unit has failed. */
  failed: { backup: string | undefined; test: string | undefined }
}

/** The file system of a host's backup directory. */
export interface BackupDisk {
  freeBytes: number
  /** The size of the file system. */
  totalBytes?: number
  /** The free space that the job leaves. */
  reserveBytes: number
  /** The size of the database of the member, and so of the next backup. */
  databaseBytes: number
  /** True if the data or the log of the member is on the same file system. */
  isShared: boolean
  /** Absent if the host has no journal. */
  journalBytes?: number
}
