import type { OperationRecord } from '#engine/operation.ts'
import type { NodeName } from '#inventory/model.ts'
import type { ClusterAnswers } from '#observe/ask-cluster.ts'
import type { Integrity } from '#observe/integrity/compare-hashes.ts'
import type { DeadEnd } from '#session/operation/recorded.ts'
import type { StatusFacts, StatusWarning } from '#session/status-section.ts'
import type { ObservedDrift } from './drift.ts'
import type { SectionReadings } from './sections.ts'

/** Everything that `status` has read, before it is judged. */
export interface StatusReading extends Omit<StatusFacts, 'clusterId'> {
  /** What one member has answered about the alarms and about members on unreachable hosts. */
  asked: ClusterAnswers | undefined
  drift: ObservedDrift
  /** Only with `--deep`. */
  integrity?: Integrity
  /** The last journal lines of members that are not healthy. */
  journals?: ReadonlyMap<NodeName, string>
  /** What other features have read for their sections of the status. */
  ofSections?: SectionReadings
  operation: OperationRecord | undefined
  /** The run that holds the locks, if an operation is recorded. */
  runBy?: string | undefined
  /** The members according to their databases or `pki/`, if etcd lists none. */
  recordedVoters?: readonly NodeName[] | undefined
  /** The current stage of the operation. */
  progress?: string | undefined
  /** True if the operation has gone too far for `--abort`. */
  isTooLateToAbort?: boolean
  deadEnd?: DeadEnd | undefined
  warnings: StatusWarning[]
}
