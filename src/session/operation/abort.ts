import { exitCode, refusedError, type ExitCode } from '#base/errors.ts'
import { withdrawRecord } from '#engine/located-record.ts'
import { takeLocks } from '#engine/locks.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { refuse } from '#engine/refuse.ts'
import type { NodeName } from '#inventory/model.ts'
import { observeHosts } from '#observe/hosts.ts'
import type { ProbeOf } from '#observe/probe/parsed.ts'
import type { ObservedState } from '#observe/state.ts'
import { operationNode } from '#preflight/typed-operation.ts'
import { abortLine, recordedOperation, checkUnfinished } from '#preflight/unfinished.ts'
import { unreachableNames } from '../connect.ts'
import { contextOf, type Session } from '../session.ts'
import type { ConfirmHostRecord } from './host-records.ts'
import { locatedRecordOf, noteSuspended } from './record.ts'
import { readOperationProgress } from './registry.ts'

export interface AbortOptions {
  /** Cancel the unfinished operation instead of resuming it. */
  abort?: true
}

/** What a command provides so that `--abort` can cancel its operation. */
export interface Cancellation {
  /** Further probes that show what the operation has changed. */
  probes?: readonly ProbeOf[]
  /** Reverts what the operation has written on the controller: the inventory, `pki/`. */
  undo(operation: OperationRecord, observed: ObservedState): Promise<void>
  /**
   * An operation can take the place of another unfinished one, as `member remove` does with the `member add` of the
   * same node. This returns the record of that other operation, which the cancellation brings back.
   */
  replaced?(operation: OperationRecord): OperationRecord | undefined
  /**
   * If the operation has given a node a new host in the inventory, `undo` changes that back. This returns that node,
   * because its new host must keep no record.
   */
  movedBack?(operation: OperationRecord): NodeName | undefined
}

interface CancellingCommand {
  /** The name of its operation. */
  name: string
  /** Returns the node that the command line names. */
  target?: ((unfinished: OperationRecord, observed: ObservedState) => { node?: string }) | undefined
  /** Checks a record that only the hosts have against what this machine knows. */
  confirmClaim: ConfirmHostRecord
}

/**
 * Cancels an operation (a resumable command with several stages) that has changed no member yet. Reverts the inventory,
 * and deletes the operation's record on all hosts.
 */
export async function abortOperation(
  session: Session,
  { name, target, confirmClaim }: CancellingCommand,
  { probes = [], undo, replaced, movedBack }: Cancellation,
): Promise<ExitCode> {
  const { cluster, emit } = session
  const context = contextOf(session)
  // With the locks, no other run can begin to change members meanwhile.
  const locks = await takeLocks(context.connections, context.fence, { ...context, probes: () => [] })
  try {
    const signal = AbortSignal.any([session.signal, locks.lost])
    const observed = await observeHosts({ ...session, signal }, probes)
    const operation = await recordedOperation(session.state, observed)
    if (operation === undefined) {
      emit({ type: 'note', message: `no ${name} is unfinished, so there is nothing to cancel` })
      return exitCode.done
    }
    // The command line must name the same operation and the same node as the record. Otherwise this refuses.
    const isSameNode = target?.(operation, observed).node === operationNode(operation)
    refuse(session, checkUnfinished(operation, isSameNode ? name : undefined, observed))
    const progress = await readOperationProgress(cluster, operation, observed)
    if (progress.kind !== 'nothing')
      throw refusedError({
        code: 'cannot-cancel',
        message: `${name} cannot be cancelled: ${progress.why}`,
        tried: 'compare the operation record with the hosts and with the member list of etcd',
        next: progress.next,
      })
    // A record is `claimed` if this machine has no copy of it, so a host may have forged it. If nothing here confirms
    // some of its values, `verdict.lacks` lists them, and they must not be written to the inventory.
    const verdict = operation.claimed === true ? await confirmClaim(operation, observed) : {}
    if ('lacks' in verdict)
      emit({
        type: 'warning',
        message: `${cluster.file} was not edited, because only hosts claim the previous values: ${verdict.lacks.join('; ')}`,
        next: ['if it has the new values, restore the previous ones by hand'],
      })
    else await undo({ ...operation, ...verdict }, observed)
    // `withdrawRecord` puts the `suspended` record in the place of the cancelled one.
    const suspended = replaced?.(operation)
    const cancelled = { ...operation, ...(suspended && { suspended }) }
    const notOn = movedBack?.(operation)
    // If `undo` has removed a host from the inventory, that host must not get the suspended record (`notOn`). Its copy
    // of the cancelled record is still deleted, through the connections in `elsewhere`.
    const withoutLeavingHost = notOn !== undefined && { notOn, elsewhere: context.connections }
    await withdrawRecord({ ...locatedRecordOf(session, cancelled), ...withoutLeavingHost }, { ...context, signal })
    emit({ type: 'note', message: `${name} is cancelled; ${progress.doubt ?? 'it had not changed any member'}` })
    noteSuspended(session, cancelled)
    warnOfCopies(session, operation)
    return exitCode.done
  } finally {
    await locks.release()
  }
}

function warnOfCopies({ connections, emit }: Session, operation: OperationRecord): void {
  const unreachable = unreachableNames(connections)
  const abortCommand = abortLine(operation)
  if (unreachable.length === 0 || abortCommand === undefined) return
  emit({
    type: 'warning',
    message: `${unreachable.join(', ')} could not be reached and may still have a copy of the operation record`,
    next: [`if a later command reports ${operation.name} as unfinished: ${abortCommand}`],
  })
}
