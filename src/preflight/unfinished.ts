import { DeployError, exitCode } from '#base/errors.ts'
import { endOfOptions, storedSuggestion, suggest } from '#base/suggest.ts'
import { traitsOf } from '#engine/operation-traits.ts'
import { finishCommand, operationText, type OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { NodeName } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { StoredState } from '#state/state.ts'

/** The refusal because of an operation record. The run that has written it may still be running. */
export class OperationUnfinished extends DeployError {}

/** The unfinished operation that the hosts or the controller have recorded. */
export function unfinishedOperation(
  observed: ObservedState,
  local: OperationRecord | undefined,
): OperationRecord | undefined {
  return hasEndedElsewhere(observed, local) ? undefined : (local ?? commonClaim(observed))
}

/** The record that most hosts have, so that one host cannot hide that of the others. */
function commonClaim(observed: ObservedState): OperationRecord | undefined {
  const claims = reachedHosts(observed).flatMap(([, on]) => on.operation ?? [])
  const [same = []] = [...Map.groupBy(claims, operationText).values()].toSorted((a, b) => b.length - a.length)
  if (same[0] === undefined) return undefined
  const { claimedPause: _, ...claim } = same[0]
  // The text of a claim omits its pause, so that needs a majority of its own.
  const isCommon = ({ claimedPause }: OperationRecord): boolean =>
    same.filter((other) => other.claimedPause === claimedPause).length >= quorumOf(observed.hosts.size)
  return same.find(isCommon) ?? claim
}

/** Whether another controller has finished the operation. Resuming it here would restore an outdated state. */
export function hasEndedElsewhere({ hosts }: ObservedState, local: OperationRecord | undefined): boolean {
  const all = [...hosts.values()]
  return (
    local?.onHosts === true && all.length > 0 && all.every((on) => on.kind === 'reached' && on.operation === undefined)
  )
}

/** The same, but reads the controller's record first. */
export async function recordedOperation(
  state: StoredState,
  observed: ObservedState,
): Promise<OperationRecord | undefined> {
  const local = await state.record.read()
  if (hasEndedElsewhere(observed, local)) await state.record.remove()
  return unfinishedOperation(observed, local)
}

/**
 * While an operation is unfinished, no other command may change the cluster: their changes would be mixed or undone.
 * `own`: the operations that this run may resume.
 */
export function checkUnfinished(
  unfinished: OperationRecord | undefined,
  own: string | readonly string[] | undefined,
  observed?: ObservedState,
): Problem[] {
  if (unfinished === undefined || [own].flat().includes(unfinished.name)) return []
  const error = new OperationUnfinished({
    exitCode: exitCode.refused,
    code: 'operation-unfinished',
    message:
      unfinished.finish === ''
        ? 'an operation record cannot be read'
        : `the operation ${unfinished.name} is unfinished`,
    tried: 'look for operation records beside the inventory and on the hosts',
    answered: originOf(unfinished, observed),
    next: waysOut(unfinished, awayIn(observed)),
  })
  return [{ error }]
}

/** Says who has begun the operation, and which hosts claim that if the controller has no record of it. */
export function originOf(operation: OperationRecord, observed: ObservedState | undefined): string {
  const since = operation.since === '' ? '' : ` at ${operation.since.replace(/\.\d+Z$/, 'Z')}`
  const by = operation.controller === '' ? '' : ` by ${operation.controller}`
  if (operation.claimed !== true) return `started${since}${by}`
  const hosts = observed === undefined ? [] : hostsClaiming(operation, observed)
  return `started${since}${by}, as claimed by ${hosts.join(', ') || 'a host'}; this controller has no record of it`
}

export function hostsClaiming(claim: OperationRecord, observed: ObservedState): NodeName[] {
  return reachedHosts(observed).flatMap(([name, on]) =>
    on.operation !== undefined && operationText(on.operation) === operationText(claim) ? [name] : [],
  )
}

export const claimCaution = 'root on a host can write such a record, so first make sure that a colleague has begun this'
export const claimRemoval =
  'if no colleague has begun it: on each host that claims it, delete /var/lib/etcd-deploy/etcd/operation.json (with service.name, that name instead of etcd)'

/** The commands that end an unfinished operation: finish it, roll it back, or remove the member of a lost host. */
export function waysOut(operation: OperationRecord, away: readonly NodeName[]): string[] {
  if (operation.claimed !== true) return commandsFor(operation, away)
  if (operation.finish === '') return ['if a newer etcd-deploy has begun it, finish it with that one', claimRemoval]
  return [claimCaution, ...commandsFor(operation, away), claimRemoval]
}

function commandsFor({ name, finish, args: { node } }: OperationRecord, away: readonly NodeName[]): string[] {
  const forward = `finish it: ${finishCommand({ finish })}`
  const {
    formsNewCluster = false,
    skipsLostHosts = false,
    allowsReplacement,
    abortDoes,
    insteadOfAbort,
  } = traitsOf({ name })
  const gone = formsNewCluster ? away.map((host) => `if the host of ${host} is dead, add it to --gone`) : []
  if (insteadOfAbort !== undefined) return [forward, ...gone, `or ${insteadOfAbort()}`]
  const back = abortLine({ name, finish })
  const lost = skipsLostHosts || formsNewCluster ? [] : away.filter((host) => typeof node !== 'string' || host === node)
  const repair = (host: NodeName): string =>
    allowsReplacement ? `${suggest`member replace ${host} --with ADDRESS`}, or ` : ''
  return [
    forward,
    ...gone,
    ...(back === undefined ? [] : [`or ${abortDoes ?? 'cancel it, if it has changed nothing yet'}: ${back}`]),
    ...lost.map(
      (host) => `or, if the host of ${host} is permanently lost: ${repair(host)}${suggest`member remove ${host}`}`,
    ),
  ]
}

function awayIn(observed: ObservedState | undefined): NodeName[] {
  return [...(observed?.hosts ?? [])].flatMap(([name, on]) => (on.kind === 'unreachable' ? [name] : []))
}

/** Returns the command that cancels the operation, or undefined if it has none or is already being cancelled. */
export function abortLine({ name, finish }: Pick<OperationRecord, 'name' | 'finish'>): string | undefined {
  const args = storedSuggestion(finish)
  if (traitsOf({ name }).insteadOfAbort !== undefined || finish === '' || args.includes('--abort')) return undefined
  const own = args.slice(0, endOfOptions(args)).filter((word) => word !== '--continue')
  return suggest`${own} --abort`
}
