import { administratorAtHost } from '#base/own-user.ts'
import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { Intent } from '#engine/intent.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import type { Cluster, NodeName, SshTarget } from '#inventory/model.ts'
import { notesPath } from '#observe/clients/notes.ts'
import { withSuspended } from '#preflight/typed-operation.ts'
import type { LocalCluster } from '../load-cluster.ts'
import type { Session } from '../session.ts'
import { movesRecorded, reachedAt } from './recorded-places.ts'

export interface PauseOptions {
  continue?: true
  /** `--no-pause` sets this to false. */
  pause?: boolean
}

/** Creates the record of a new operation. The unfinished operation `suspended` is paused until the new one ends. */
export function beginOperation(
  operation: Pick<OperationRecord, 'name' | 'args' | 'finish'>,
  suspended?: OperationRecord,
): OperationRecord {
  const controller = administratorAtHost()
  return { ...operation, since: new Date().toISOString(), controller, told: [], ...(suspended && { suspended }) }
}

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
  const known = withSuspended(record).filter(({ claimed }) => claimed !== true)
  return reachedAt(cluster, known.filter(({ name }) => name === 'change-ip').flatMap(movesRecorded))
}

export function noteSuspended({ emit }: Pick<Session, 'emit'>, { suspended }: OperationRecord): void {
  if (suspended === undefined) return
  const claim = suspended.claimed === true ? ', as hosts claim' : ''
  emit({
    type: 'note',
    message: `${suspended.name} is still unfinished${claim}; resume it with: ${finishCommand(suspended)}`,
  })
}

export function intentOf({ cluster, state }: Session, operation: OperationRecord): Intent {
  const hostPath = layoutOf(cluster).operation
  const removal = { text: removeRecord, args: [hostPath, notesPath(cluster)] }
  return { operation, local: state.record, hostPath, removal }
}

const removeRecord = shellFile(import.meta.url, './remove-record.sh')
