import { administratorAtHost } from '#base/own-user.ts'
import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { LocatedRecord } from '#engine/located-record.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import type { Cluster, NodeName, SshTarget } from '#inventory/model.ts'
import { notesPath } from '#observe/clients/notes.ts'
import { withSuspended } from '#preflight/typed-operation.ts'
import type { LocalCluster } from '../load-cluster.ts'
import type { Session } from '../session.ts'
import { movesRecorded, sshTargetsOfMoves } from './recorded-places.ts'

export interface PauseOptions {
  continue?: true
  /** `--no-pause` sets this to false. */
  pause?: boolean
}

/**
 * Creates the record of a new operation, a command with several stages that can be resumed from this record. The
 * unfinished operation `suspended` is paused until the new one ends.
 */
export function beginOperation(
  operation: Pick<OperationRecord, 'name' | 'args' | 'finish'>,
  suspended?: OperationRecord,
): OperationRecord {
  const controller = administratorAtHost()
  return { ...operation, since: new Date().toISOString(), controller, told: [], ...(suspended && { suspended }) }
}

/** Like `movingHosts`, for the record that the controller has stored. */
export async function recordedMovingHosts({
  cluster,
  state,
}: LocalCluster): Promise<Map<NodeName, readonly SshTarget[]>> {
  return movingHosts(cluster, await state.record.read())
}

/** Returns the old and the new SSH addresses of hosts that an unfinished or suspended operation moves. */
export function movingHosts(
  cluster: Cluster,
  record: OperationRecord | undefined,
): Map<NodeName, readonly SshTarget[]> {
  // Never connect to addresses from a record that only hosts have (`claimed`), as it may be forged.
  const trusted = withSuspended(record).filter(({ claimed }) => claimed !== true)
  return sshTargetsOfMoves(cluster, trusted.filter(({ name }) => name === 'change-ip').flatMap(movesRecorded))
}

/** After an operation has ended, reminds the user of the one that it had suspended. */
export function noteSuspended({ emit }: Pick<Session, 'emit'>, { suspended }: OperationRecord): void {
  if (suspended === undefined) return
  const unverifiedNote = suspended.claimed === true ? ', as hosts claim' : ''
  emit({
    type: 'note',
    message: `${suspended.name} is still unfinished${unverifiedNote}; resume it with: ${finishCommand(suspended)}`,
  })
}

/**
 * Adds to a record where its copies are on the controller and on the hosts, and the script that removes a host's copy.
 * That script also removes the operation's pauses from the host's notes about clients.
 */
export function locatedRecordOf({ cluster, state }: Session, operation: OperationRecord): LocatedRecord {
  const hostPath = layoutOf(cluster).operation
  const removal = { text: removeRecord, args: [hostPath, notesPath(cluster)] }
  return { operation, local: state.record, hostPath, removal }
}

const removeRecord = shellFile(import.meta.url, './remove-record.sh')
