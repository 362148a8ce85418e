import type { Command } from '@commander-js/extra-typings'

import type { ExitCode } from '#base/errors.ts'
import { useFeatureFiles, type FeatureFiles } from '#deployed/feature-files.ts'
import type { Emit } from '#engine/events.ts'
import { declareOperations, type OperationTraits } from '#engine/operation-traits.ts'
import type { Problem } from '#engine/problem.ts'
import type { LockLog } from '#host/host.ts'
import type { Cluster } from '#inventory/model.ts'
import { declareClaims, type ClaimRules } from '#observe/claim-rules.ts'
import type { ObservedState } from '#observe/state.ts'
import type { AfterRun } from './after-run.ts'
import type { InsideEtcd } from './inside-etcd.ts'
import type { RecordedOperation } from './operation/recorded.ts'
import type { BeforeChange } from './operation/snapshot-before.ts'
import type { Session } from './session.ts'
import type { SharesState } from './sharing.ts'
import type { StatusSection } from './status-section.ts'

/**
 * Describes what one directory of `src/features` adds to the program. Every run of the program loads all of these
 * declarations, so they import their code only when it is used.
 */
export interface Feature {
  /** Each function declares commands. Their actions pass the exit code to `end`. */
  commands: readonly ((root: Command, end: (code: number) => void) => void)[]
  /** The operations that the commands record, by the name in their records. */
  operations?: Readonly<Record<string, OperationKind>>
  /** The files that the hosts of members get. */
  files?: FeatureFiles
  /** Reads the hosts for warnings that only `plan` and `check` print, as they cost a round trip. */
  advice?(session: Session): Promise<Problem[]>
  /** Secures the data before an operation with `--use-backup`. Returns the name of the backup, or throws. */
  insteadOfSnapshot?: (before: BeforeChange, observed: ObservedState) => Promise<string>
  /** Loads its record of a command that may change the cluster. */
  recordRun?(run: Pick<Session, 'cluster' | 'connections'> & { command: string; id: string }): Promise<RunRecorder>
  /** Loads its sections of `status`. They appear in the order of the features. */
  status?(): Promise<readonly StatusSection[]>
  /** Loads its work on other machines. Returns undefined if this cluster needs none. */
  afterRun?(cluster: Cluster): Promise<AfterRun | undefined>
  /** Loads its work on what etcd stores itself. Returns undefined if this cluster needs none. */
  insideEtcd?(cluster: Cluster): Promise<InsideEtcd | undefined>
  /** Loads the work that keeps `pki/` on the hosts. Called only if the inventory has `state`. */
  sharesState?: () => Promise<SharesState>
}

export interface RunRecorder extends LockLog {
  emit: Emit
  /** Never throws. */
  end(code: ExitCode): Promise<void>
}

export interface OperationKind extends OperationTraits {
  /** The arguments that the record of a host may have, and the command that repeats them. */
  claim: ClaimRules
  /**
   * This function is called only if an operation record is found, which is rare. Without the function, other commands
   * neither run the stages nor cancel the operation.
   */
  load?(): Promise<RecordedOperation>
}

let used: readonly Feature[] | undefined

/** Hands the features to the session, before any command runs. */
export function useFeatures(all: readonly Feature[]): void {
  used = all
  declareOperations(operationKinds())
  declareClaims(operationKinds())
  useFeatureFiles(all.flatMap(({ files }) => files ?? []))
}

export function features(): readonly Feature[] {
  if (used === undefined) throw new Error('useFeatures was not called')
  return used
}

export function operationKinds(): ReadonlyMap<string, OperationKind> {
  return new Map(features().flatMap(({ operations = {} }) => Object.entries(operations)))
}

export async function adviceOfFeatures(session: Session): Promise<Problem[]> {
  return (await Promise.all(features().map(async (feature) => (await feature.advice?.(session)) ?? []))).flat()
}
