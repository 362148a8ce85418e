import type { Cluster } from '#inventory/model.ts'
import { highestRevision } from '#observe/data/highest-revision.ts'
import type { HostFile } from '#observe/data/host-file.ts'
import { reached } from '#observe/state.ts'
import type { SnapshotFlags } from '#session/operation/snapshot-before.ts'
import { decideLocks, type LockDecision } from '../locks/decide.ts'
import type { LockFacts } from '../locks/facts.ts'
import type { Copy } from '../on-hosts/keep-copy.ts'
import { staysOnHosts } from '../on-hosts/stays-on-hosts.ts'
import type { Situation } from '../restore/situation.ts'
import type { RestoreSource } from './source.ts'

/** What `snapshot restore` has read before it asks. */
export interface RestoreFacts extends Pick<Situation, 'observed' | 'survivors'> {
  cluster: Cluster
  source: RestoreSource
  locks: LockFacts
  flags: SnapshotFlags
  /** The databases of the members that answer, the newest first. */
  databases: readonly HostFile[]
  /** A member runs on deleted files, which cannot be renamed. */
  hasDeletedData: boolean
  /** The copy that an interrupted run has planned before it stopped the members. */
  earlierCopy: Copy | undefined
}

export interface RestoreDecision {
  source: RestoreSource
  locks: LockDecision
  present: PresentDataKeeping
}

/** How the present data is kept for an undo. It is renamed in any case. */
export type PresentDataKeeping =
  | { how: 'only renamed' }
  /** No member answers, although the hosts have data. */
  | { how: 'cannot be saved' }
  /** Before the question. If clients write afterwards, the newest of `databases` is downloaded at the end. */
  | { how: 'snapshot'; databases: readonly HostFile[] }
  | { how: 'backup on the hosts' }
  /** The newest of `databases` is downloaded at the end, so that the restore of a backup does not wait for it. */
  | { how: 'later download'; databases: readonly HostFile[] }
  | { how: 'as planned earlier'; copy: Copy }

export function decideRestore(facts: RestoreFacts): RestoreDecision {
  return { source: facts.source, locks: decideLocks(facts.locks), present: howToKeep(facts) }
}

function howToKeep({ cluster, observed, source, flags, earlierCopy, ...facts }: RestoreFacts): PresentDataKeeping {
  if (flags.snapshot === false) return { how: 'only renamed' }
  // No member answers, so none can give a snapshot.
  if (highestRevision(observed) === 0) {
    if (earlierCopy !== undefined) return { how: 'as planned earlier', copy: earlierCopy }
    return { how: facts.survivors.length > 0 ? 'cannot be saved' : 'only renamed' }
  }
  const databases = facts.hasDeletedData ? [] : facts.databases
  const sizeBytes = reached(observed, databases[0]?.host ?? '')?.etcd?.status?.dbSizeBytes ?? 0
  const isLarge = 'onHost' in source.snapshot || staysOnHosts(cluster, { sizeBytes })
  if (source.kind === 'backup' && databases.length > 0 && isLarge) return { how: 'later download', databases }
  return flags.useBackup === true ? { how: 'backup on the hosts' } : { how: 'snapshot', databases }
}
