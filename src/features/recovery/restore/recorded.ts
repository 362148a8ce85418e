import * as z from 'zod'

import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { ReplacedLines } from '#inventory/source/replaced-lines.ts'
import type { HostFile } from '#observe/data/host-file.ts'
import type { RecordedMember } from '#pki/state.ts'
import { absentIfInvalid, trustedObject } from '#session/operation/arguments.ts'
import type { RecordedLocks } from '../locks/current.ts'
import type { Copy } from '../on-hosts/keep-copy.ts'

/**
 * The arguments in the operation record of `recover` and `snapshot restore`, which replace a cluster by a new one with
 * restored data. The record is a file that lets a later run resume an interrupted one.
 */
const schema = z.object({
  /** The ID of the cluster that is replaced. Absent if there was none. */
  clusterId: absentIfInvalid(z.string()),
  /** The members whose hosts are dead. */
  gone: z.array(trustedObject<RecordedMember>()).catch([]),
  /** The nodes whose hosts answered, and had a member's database. */
  survivors: z.array(z.string()).catch([]),
  /** The members of the new cluster, as `initial-cluster` has them. */
  members: z.string().catch(''),
  /** The chosen data. Older releases of etcd-deploy recorded only `sha256` for `snapshot restore`. */
  source: absentIfInvalid(trustedObject<Pick<DataFile, 'label' | 'revision'> & Partial<DataFile>>()),
  /** Where that data lies, if only the member of this host is restored, and the others join it. */
  onHost: absentIfInvalid(trustedObject<HostFile>()),
  /** A file that stays on its host during the outage, and is downloaded once the cluster is complete. */
  copy: absentIfInvalid(trustedObject<Copy>()),
  /** If the new cluster has served and then lost a host: its data, which takes the place of `source`. */
  rescued: absentIfInvalid(trustedObject<DataFile>()),
  /** The amount by which the revision is raised. It must be the same on all members. */
  raise: absentIfInvalid(z.number()),
  /** The node, backup or file that the user has named. */
  from: absentIfInvalid(z.string()),
  /** If the cluster had split in two, the hosts on the same side as the node `from`. */
  side: absentIfInvalid(z.array(z.string())),
  /** The arguments, such as a directory and a moment, for which the command has chosen the backup in `from`. */
  asked: absentIfInvalid(z.string()),
  /** The value of `--cluster-id`, if `from` is a directory with backups of several clusters. */
  ofCopies: absentIfInvalid(z.string()),
  /** `--no-journal`: the writes that were saved since the backup are not replayed. */
  withoutJournal: absentIfInvalid(z.literal(true)),
  /**
   * The databases with the users of the replaced cluster, and whether it had authentication on, if that is known.
   * `ended` has the databases that the command `down` has left behind when it removed a cluster.
   */
  oldUsers:
    absentIfInvalid(
      trustedObject<{ databases: HostFile[]; ended?: HostFile[] | undefined; wasOn?: boolean | undefined }>(),
    ),
  /** The user wants the users and the authentication that the data has. */
  hasOldAuth: absentIfInvalid(z.literal(true)),
  /** Concerns clients' locks, which are keys with a short lease. Absent if the data keeps all its leases. */
  locks: absentIfInvalid(trustedObject<RecordedLocks>()),
  /** The data or the replaced cluster has the keys of Patroni. */
  hasPatroni: absentIfInvalid(z.literal(true)),
  /** For how long etcd stays down before the new cluster is formed, because Vault was running. */
  vaultWaitS: absentIfInvalid(z.number()),
  /** `pki/` did not exist before. */
  hasNewCa: absentIfInvalid(z.literal(true)),
  /** The operation that was unfinished before. `--abort` brings its record back. */
  replaced: absentIfInvalid(trustedObject<OperationRecord>()),
  /** The lines of the inventory that the command has changed. */
  edit: absentIfInvalid(trustedObject<ReplacedLines>()),
  /** The checksum of the data, where `source` is absent. */
  sha256: absentIfInvalid(z.string()),
})

export type Restoration = z.infer<typeof schema>

/** A snapshot on the controller. */
export interface DataFile {
  label: string
  file: string
  sha256: string
  revision: number
}

/** Reads the arguments of a restore from its record. Keys that the schema does not know are kept. */
export function restorationOf({ args }: OperationRecord): Restoration {
  return { ...args, ...schema.parse(args) }
}

/** The advice to give up an unfinished restore. */
export function startOverAdvice(file: string): string {
  return `or start over: ${suggest`down`}, then ${suggest`snapshot restore ${file}`}`
}
