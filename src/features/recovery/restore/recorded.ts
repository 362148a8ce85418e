import * as z from 'zod'

import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ReplacedLines } from '#inventory/source/replaced-lines.ts'
import type { HostFile } from '#observe/data/host-file.ts'
import { survivorsOf } from '#observe/data/member-data.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import type { RecordedMember } from '#pki/state.ts'
import { absentIfInvalid, ownObject } from '#session/operation/arguments.ts'
import { finishLine, nothingChanged, type RecordedOperation } from '#session/operation/recorded.ts'
import type { RecordedLocks } from '../locks/current.ts'
import type { Copy } from '../on-hosts/keep-copy.ts'

/** The arguments in the operation record of `recover` and `snapshot restore`. */
const schema = z.object({
  /** The ID of the cluster that is replaced. Absent if there was none. */
  clusterId: absentIfInvalid(z.string()),
  gone: z.array(ownObject<RecordedMember>()).catch([]),
  survivors: z.array(z.string()).catch([]),
  /** The members of the new cluster, as `initial-cluster` has them. */
  members: z.string().catch(''),
  /** The chosen data. Absent in the record that an older release has written for `snapshot restore`. */
  source: absentIfInvalid(ownObject<Pick<DataFile, 'label' | 'revision'> & Partial<DataFile>>()),
  /** Where that data lies, if only the member of this host is restored, and the others join it. */
  onHost: absentIfInvalid(ownObject<HostFile>()),
  /** A file that stays on its host during the outage, and is downloaded once the cluster is complete. */
  copy: absentIfInvalid(ownObject<Copy>()),
  /** The data of a new cluster that had served before it lost a host. It takes the place of `source`. */
  rescued: absentIfInvalid(ownObject<DataFile>()),
  /** The amount by which the revision is raised. It must be the same on all members. */
  raise: absentIfInvalid(z.number()),
  /** The node, backup or file that the user has named. */
  from: absentIfInvalid(z.string()),
  /** The hosts on the side of `from`, if the cluster was divided. */
  side: absentIfInvalid(z.array(z.string())),
  /** The directory and the moment for which the command has chosen `from`. */
  asked: absentIfInvalid(z.string()),
  /** The cluster ID that the user has chosen among the copies in `from`. */
  ofCopies: absentIfInvalid(z.string()),
  /** The user has declined the journal. */
  withoutJournal: absentIfInvalid(z.literal(true)),
  /**
   * The databases with the users of the replaced cluster, and whether it had authentication on, if that is known.
   * `ended`: the databases that `down` has left.
   */
  oldUsers:
    absentIfInvalid(
      ownObject<{ databases: HostFile[]; ended?: HostFile[] | undefined; wasOn?: boolean | undefined }>(),
    ),
  /** The user wants the users and the authentication that the data has. */
  hasOldAuth: absentIfInvalid(z.literal(true)),
  /** Absent if the data keeps all its leases. */
  locks: absentIfInvalid(ownObject<RecordedLocks>()),
  /** The data or the replaced cluster has the keys of Patroni. */
  hasPatroni: absentIfInvalid(z.literal(true)),
  /** For how long etcd stays down before the new cluster is formed, because Vault was running. */
  vaultWaitS: absentIfInvalid(z.number()),
  /** `pki/` did not exist before. */
  hasNewCa: absentIfInvalid(z.literal(true)),
  /** The operation that was unfinished before. `--abort` brings its record back. */
  replaced: absentIfInvalid(ownObject<OperationRecord>()),
  edit: absentIfInvalid(ownObject<ReplacedLines>()),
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

export function restorationOf({ args }: OperationRecord): Restoration {
  return { ...args, ...schema.parse(args) }
}

export function startOver(file: string): string {
  return `or start over: ${suggest`down`}, then ${suggest`snapshot restore ${file}`}`
}

/** Whether every survivor still has its old data in place, so that the old cluster could run again. */
export function isUntouched(
  cluster: Cluster,
  { survivors, clusterId }: Pick<Restoration, 'survivors' | 'clusterId'>,
  observed: ObservedState,
): boolean {
  const withOldData = survivorsOf(cluster, observed).filter((name) => {
    const on = reached(observed, name)
    // Data that was restored by hand has another ID. The marker is removed before the host gets the data of the new cluster.
    return (on?.formed ?? on?.logIds)?.clusterId === clusterId
  })
  return survivors.length > 0 && survivors.every((name) => withOldData.includes(name))
}

export const recordedRestoration = {
  // Only the command itself has the data that its stages need.
  stages: () => Promise.resolve(undefined),
  progress: (cluster, record, observed) =>
    isUntouched(cluster, restorationOf(record), observed)
      ? nothingChanged
      : { kind: 'changed', why: 'the data of the old cluster is no longer in place', next: [finishLine(record)] },
} satisfies RecordedOperation
