import { finishCommand } from '#engine/operation.ts'
import { reachedHosts } from '#observe/state.ts'
import { abortLine, unfinishedOperation } from '#preflight/unfinished.ts'
import type { OperationStatus } from './model.ts'
import type { StatusReading } from './reading.ts'

export function operationStatus(reading: StatusReading): OperationStatus | null {
  const { observed, operation: local, progress, runBy, deadEnd } = reading
  const operation = unfinishedOperation(observed, local)
  if (operation === undefined) return null
  const { name, since, controller } = operation
  const holders = reachedHosts(observed).filter(([, hostState]) => hostState.operation !== undefined)
  const seenOn = [...(local === undefined ? [] : ['this machine']), ...holders.map(([host]) => host)]
  return {
    name,
    finish: deadEnd?.finish ?? finishCommand(operation),
    abort: reading.isTooLateToAbort === true ? null : (abortLine(operation) ?? null),
    since,
    controller,
    seenOn,
    stands: deadEnd?.why ?? progress ?? null,
    ...(operation.claimed && { claimed: true }),
    ...(runBy !== undefined && { runBy }),
  }
}
