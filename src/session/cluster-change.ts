import type { CaRotation } from '../features/certificates/rotate/ca-stages.ts'
import type { Renewal } from '../desired/renewal.ts'
import type { RemovedMember, SnapshotWanted } from '../desired/state.ts'
import type { Emit } from '../engine/events.ts'
import type { OperationRecord } from '../engine/operation.ts'
import type { Cluster, NodeName, RevealSecret } from '../inventory/model.ts'
import type { Move } from '../inventory/move.ts'
import type { FeatureFiles } from '../etcd/feature-files.ts'

/** How a command changes the cluster, if not as `up` does. */
export interface ClusterChange {
  /** `form`: may also bootstrap a new cluster. `change`: changes an existing cluster only. `restart`: writes no files. */
  may?: 'form' | 'change' | 'restart'
  /** There is always something to change, so that the hosts are locked at once instead of being read first. */
  isCertain?: true
  /** Only warns about hosts that cannot be reached, and changes the others. */
  withoutUnreachable?: true
  /** Renews certificates before they are due. */
  renewal?: Renewal
  rotation?: CaRotation
  /** Enables TLS. Clients can use http and https until a stage has another target. */
  enablesTls?: true
  moves?: readonly Move[]
  /** The addresses of so many members are gone that the cluster has lost its quorum. */
  recovers?: true
  /** Adds this member, which is not in etcd's member list yet. */
  joins?: NodeName
  /** Removes this member permanently. Problems of its host are ignored. */
  leaves?: RemovedMember
  /** Changes the release of etcd, one member at a time. */
  upgrades?: true
  /** Converts members that another tool has set up. No other command may change such members. */
  adopts?: true
  /** Bootstraps the cluster with this data. */
  restores?: SnapshotWanted
  /** The inputs that the steps use, so that no other one can stop the run. By default all, and none if the run writes no files. */
  uses?: { binaries: boolean; secretsOf: readonly FeatureFiles[] }
  /** Names of the unfinished operations that this run resumes or suspends; any other one refuses the run. */
  operation?: string | readonly string[]
}

/** A change of one cluster, and what the provider needs to prepare it. */
export interface ProviderOptions extends ClusterChange {
  cluster: Cluster
  emit: Emit
  signal: AbortSignal
  may: NonNullable<ClusterChange['may']>
  /** `--on`: only these nodes are changed. The others count for the quorum, and their problems refuse nothing. */
  on?: ReadonlySet<NodeName> | undefined
  /** Reads the secrets among the files of features. */
  reveal?: RevealSecret | undefined
  /** The operation record beside the inventory. */
  recorded?: OperationRecord | undefined
}
