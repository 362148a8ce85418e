import type { OperationRecord } from '../../engine/operation.ts'
import type { Cluster, NodeName } from '../../inventory/model.ts'
import type { AskedSeen } from '../../observe/ask-cluster.ts'
import type { ClientCertificateStatus } from '../clients/status/client-certificates.ts'
import type { BackupHost, BackupJson } from '../backups/info/backup-model.ts'
import type { DeliveryStatus } from './model.ts'
import type { Integrity } from '../../observe/integrity/compare-hashes.ts'
import type { DriftSeen } from './drift.ts'
import type { ObservedState } from '../../observe/state.ts'
import type { RejectedSource } from '../../observe/network/rejected-sources.ts'
import type { WireSeen } from '../../observe/network/tls-endpoints.ts'

export interface StatusReading {
  cluster: Cluster
  seen: ObservedState
  wire: ReadonlyMap<NodeName, WireSeen>
  asked: AskedSeen | undefined
  drift: DriftSeen
  /** Only with `--deep`. */
  integrity?: Integrity
  /** The last journal lines of members that are not healthy. */
  journals?: ReadonlyMap<NodeName, string>
  /** Members that connect to their peers from an address that their certificate does not name. */
  rejected?: readonly RejectedSource[]
  /** Absent if the inventory sets no `backup`. */
  backups?: readonly BackupJson[] | undefined
  backupHosts?: readonly BackupHost[] | undefined
  deliveries?: DeliveryStatus[] | undefined
  clientCertificates?: ClientCertificateStatus[]
  operation: OperationRecord | undefined
  /** The run that holds the locks, if an operation is recorded. */
  runBy?: string | undefined
  /** The members according to `pki/`, if etcd lists none. */
  recordedVoters?: readonly NodeName[] | undefined
  /** The current stage of the operation. */
  progress?: string | undefined
  warnings: { host: string | undefined; message: string; next: string[]; isError?: true; needsAttention?: true }[]
  now: Date
}
