import { exitCode, refusedError, type ExitCode } from '#base/errors.ts'
import { withdrawIntent } from '#engine/intent.ts'
import { takeLocks } from '#engine/locks.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { refuse } from '#engine/refuse.ts'
import type { NodeName } from '#inventory/model.ts'
import { observeHosts } from '#observe/hosts.ts'
import type { ProbeOf } from '#observe/probe/parsed.ts'
import type { ObservedState } from '#observe/state.ts'
import { nodeOf } from '#preflight/typed-operation.ts'
import { abortLine, recordedOperation, checkUnfinished } from '#preflight/unfinished.ts'
import { unreachable } from '../connect.ts'
import { contextOf, type Session } from '../session.ts'
import type { ConfirmClaim } from './claims.ts'
import { intentOf, noteSuspended } from './record.ts'
import { progressOf } from './registry.ts'

export interface AbortOptions {
  /** Cancel the unfinished operation instead of resuming it. */
  abort?: true
}

export interface Cancellation {
  /** Further probes that show what the operation has changed. */
  probes?: readonly ProbeOf[]
  /** Reverts what the operation has written on the controller: the inventory, `pki/`. */
  undo(operation: OperationRecord): Promise<void>
  /** Returns an operation that this one would have ended, and that is unfinished again. */
  replaced?(operation: OperationRecord): OperationRecord | undefined
  /** Returns the node whose present host `undo` takes out of the inventory. That host must keep no record. */
  movedBack?(operation: OperationRecord): NodeName | undefined
}

interface Cancelled {
  name: string
  target?: ((unfinished: OperationRecord, observed: ObservedState) => { node?: string }) | undefined
  confirmClaim: ConfirmClaim
}

/** Cancels an operation that has changed no member yet. Reverts the inventory, and deletes the record on all hosts. */
export async function abortOperation(
  session: Session,
  { name, target, confirmClaim }: Cancelled,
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
    const isMeant = target?.(operation, observed).node === nodeOf(operation)
    refuse(session, checkUnfinished(operation, isMeant ? name : undefined, observed))
    const progress = await progressOf(cluster, operation, observed)
    if (progress.kind !== 'nothing')
      throw refusedError({
        code: 'cannot-cancel',
        message: `${name} cannot be cancelled: ${progress.why}`,
        tried: 'compare the operation record with the hosts and with the member list of etcd',
        next: progress.next,
      })
    const verdict = operation.claimed === true ? await confirmClaim(operation, observed) : {}
    if ('lacks' in verdict)
      emit({
        type: 'warning',
        message: `${cluster.file} was not edited, because only hosts claim the previous values: ${verdict.lacks.join('; ')}`,
        next: ['if it has the new values, restore the previous ones by hand'],
      })
    else await undo({ ...operation, ...verdict })
    const suspended = replaced?.(operation)
    const cancelled = { ...operation, ...(suspended && { suspended }) }
    const notOn = movedBack?.(operation)
    const leaving = notOn !== undefined && { notOn, elsewhere: context.connections }
    await withdrawIntent({ ...intentOf(session, cancelled), ...leaving }, { ...context, signal })
    emit({ type: 'note', message: `${name} is cancelled; ${progress.doubt ?? 'it had not changed any member'}` })
    noteSuspended(session, cancelled)
    warnOfCopies(session, operation)
    return exitCode.done
  } finally {
    await locks.release()
  }
}

function warnOfCopies({ connections, emit }: Session, operation: OperationRecord): void {
  const absent = unreachable(connections)
  const again = abortLine(operation)
  if (absent.length === 0 || again === undefined) return
  emit({
    type: 'warning',
    message: `${absent.join(', ')} could not be reached and may still have a copy of the operation record`,
    next: [`if a later command reports ${operation.name} as unfinished: ${again}`],
  })
}
