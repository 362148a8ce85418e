import type { DeployError, ExitCode } from '#base/errors.ts'
import type { Emit } from '#engine/events.ts'
import type { Cluster } from '#inventory/model.ts'
import type { FileEdit } from '#inventory/source/file-edit.ts'
import { features } from './feature.ts'
import type { ChangeOptions } from './options.ts'
import type { Session } from './session.ts'

/**
 * The hooks of the feature that shares `pki/` and the inventory between controllers, through the hosts. It is loaded
 * only if the inventory has `state`.
 */
export interface SharesState {
  /** Returns the cluster of the local file, or the applied one if the file is old and the command does not apply it. */
  workingCluster(inventoryCluster: Cluster, command: string | undefined, emit?: Emit): Promise<Cluster>
  /**
   * Fetches a newer state before `work`, and stores the changes that `work` makes. `work` may be called again if it has
   * only read the hosts.
   */
  around(session: Session, run: SharedRun, work: (session: Session) => Promise<ExitCode>): Promise<ExitCode>
  /** Only fetches a newer state. Its problems are warnings. */
  fetch(session: FetchingSession, command: string): Promise<void>
}

/**
 * Makes `openCluster` start again. Thrown before the work begins, if a fetched state or an update of the inventory file
 * has changed the cluster to work on.
 */
export class Reopen extends Error {
  /**
   * The cluster of the inventory file. It is passed along because Node.js caches the module, and would not load the
   * file again.
   */
  readonly written: Cluster

  constructor(inventoryCluster: Cluster) {
    super('the session must begin again')
    this.written = inventoryCluster
  }
}

/** The command that runs with the shared state, and its options. */
export interface SharedRun {
  command: string
  options: ChangeOptions
}

export type FetchingSession = Pick<Session, 'cluster' | 'state' | 'connections' | 'emit' | 'reveal' | 'signal'>

/** The shared state during one run. */
export interface Sharing {
  /**
   * Why the shared state could not be fetched. If set, the run cannot know whether another administrator has replaced a
   * secret.
   */
  readonly notFetched: DeployError | undefined
  /**
   * The inventory file is known to lack changes that a colleague has applied. This is false if it may be an edit of the
   * applied one, as in a new checkout.
   */
  readonly isInventoryOld: boolean
  /**
   * Called before a run makes the hosts match the inventory: all of it, or only its certificates. Refuses if the state
   * could not be stored, and asks before the run undoes the inventory of another administrator.
   */
  beforeApplying(part: 'all' | 'certificates'): Promise<void>
  /**
   * Verifies the passphrase of the shared state. Deriving the key is slow, so call this only once there is work to do,
   * but before a snapshot or a question.
   */
  provePassphrase(): Promise<void>
  /**
   * If the local inventory file is older than the one that was applied last, a command may work with the applied one
   * instead. This then makes the edit in those values, and returns the resulting cluster. Otherwise it returns
   * undefined.
   */
  editApplied(change: FileEdit): Promise<Cluster | undefined>
  /** Reports that the command has edited the inventory. */
  inventoryEdited(cluster: Cluster): void
  /** Holds the locks while `work` changes `pki/`, and stores the result. Refuses first if it could not be stored. */
  changing<T>(work: () => Promise<T>): Promise<T>
}

/** Runs `work` inside `SharesState.around`, or directly if the inventory has no `state`. */
export async function withSharedState(
  session: Session,
  run: SharedRun,
  work: (session: Session) => Promise<ExitCode>,
): Promise<ExitCode> {
  return (await loadSharer(session.cluster))?.around(session, run, work) ?? work(session)
}

/** For commands that connect without `withSession`. */
export async function fetchSharedState(session: FetchingSession, command: string): Promise<void> {
  await (await loadSharer(session.cluster))?.fetch(session, command)
}

export async function loadSharer({ state }: Cluster): Promise<SharesState | undefined> {
  if (state === undefined) return undefined
  return features()
    .find(({ sharesState }) => sharesState !== undefined)
    ?.sharesState?.()
}

/** Turns notes into warnings, so that a command whose JSON has no notes still reports a fetched state. */
export function notesAsWarnings(emit: Emit): Emit {
  return (event) => emit(event.type === 'note' ? { type: 'warning', message: event.message } : event)
}
