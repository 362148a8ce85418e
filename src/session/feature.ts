import type { Command } from '@commander-js/extra-typings'

import { featuresAs } from '#base/feature-list.ts'
import type { DeclaresFiles } from '#deployed/feature-files.ts'
import type { Additions, Preparing } from '#desired/additions.ts'
import { declaredOperations, type DeclaresOperations } from '#engine/declared-operations.ts'
import type { DeclaresHostRecord } from '#observe/claim-rules.ts'
import type { ObservedState } from '#observe/state.ts'
import type { FindNeeded } from './operation/for-edit.ts'
import type { RecordedOperation } from './operation/recorded.ts'
import type { BeforeChange } from './operation/snapshot-before.ts'
import type { RunRecorder } from './run-recorder.ts'
import type { Session } from './session.ts'
import type { SharesState } from './sharing.ts'
import type { StatusSection } from './status-section.ts'

/**
 * Describes what one directory of `src/features` adds to the program. Every run of the program loads all of these
 * declarations, so they import their code only when it is used.
 */
export interface Feature extends DeclaresOperations<OperationKind>, DeclaresFiles {
  /** Each function declares commands. Their actions pass the exit code to `end`. */
  commands: readonly ((root: Command, end: (code: number) => void) => void)[]
  /** Loads its sections of `status`. They appear in the order of the features. */
  status?(): Promise<readonly StatusSection[]>

  // The session calls the following hooks for the commands of all features. They are hooks because src/session must not
  // import a feature.

  /** Returns what the feature adds to the desired state of every member. */
  additions?(facts: Preparing): Promise<Additions | undefined>
  /** Secures the data before an operation with `--use-backup`. Returns the backup's name, or undefined if no host can save one. */
  insteadOfSnapshot?: (before: BeforeChange, observed: ObservedState) => Promise<string | undefined>
  /** Returns a recorder for the history of a command that may change the cluster. */
  recordRun?(run: Pick<Session, 'cluster' | 'connections'> & { command: string; id: string }): Promise<RunRecorder>
  /** Loads the code that shares `pki/` through the hosts. Called only if the inventory has `state`. */
  sharesState?: () => Promise<SharesState>
}

/** Declares an operation: a command with several stages, whose record lets it resume after an interruption. */
export interface OperationKind extends DeclaresHostRecord {
  /**
   * Loads the description of the operation, once a record of it is found. If this is absent, other commands can neither
   * run the operation's stages nor cancel it.
   */
  load?(): Promise<RecordedOperation>
  /** For `plan`: loads the function that finds the edits of the inventory which this operation applies. */
  forEdit?: () => Promise<FindNeeded>
}

/** Returns all features. The program registers them when it starts. */
export const features = featuresAs<Feature>

/** Returns the operations of all features, by name. */
export const operationKinds = declaredOperations<OperationKind>

export async function additionsOfFeatures(facts: Preparing): Promise<Additions[]> {
  return (await Promise.all(features().map(async (feature) => (await feature.additions?.(facts)) ?? []))).flat()
}
