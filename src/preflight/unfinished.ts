import { DeployError, exitCode } from '#base/errors.ts'
import { endOfOptions, storedSuggestion, suggest } from '#base/suggest.ts'
import { finishCommand, operationText, type OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { stateOfMember } from '#observe/member-state.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { StoredState } from '#state/state.ts'
import { admit, type Request, type StateOf } from './admit.ts'
import { repairLine, repairsOf, type MemberStates, type Repair } from './repairs.ts'
import { typedOperation, withSuspended } from './typed-operation.ts'

/** The refusal because of an operation record. The run that has written it may still be running. */
export class OperationUnfinished extends DeployError {
  /** With these, the session leaves out the advice that cannot work any more. */
  found?: { record: OperationRecord; observed: ObservedState }
}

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

export function statesIn(cluster: Cluster, observed: ObservedState): StateOf {
  return (name) => stateOfMember(cluster, name, observed)
}

/** Refuses a command that the unfinished operation does not admit. */
export function checkAdmitted(
  request: Request,
  unfinished: OperationRecord | undefined,
  { cluster, observed }: { cluster: Cluster; observed: ObservedState },
): Problem[] {
  const { does } = admit(request, unfinished, statesIn(cluster, observed))
  return does === 'refuse' ? checkUnfinished(unfinished, undefined, observed) : []
}

/** The repairs for this member that the operation on the hosts admits. */
export function repairsNow(cluster: Cluster, name: NodeName, observed: ObservedState): Repair[] {
  return repairsOf(name, unfinishedOperation(observed, undefined), memberStates(cluster, observed))
}

export function memberStates(cluster: Cluster, observed: ObservedState): MemberStates {
  return { names: cluster.nodes.map(({ name }) => name), stateOf: statesIn(cluster, observed) }
}

/** The records that a run may meet once `admit` has admitted it during this operation. */
export function recordNames(record: OperationRecord | undefined): string[] {
  return withSuspended(record).map(({ name }) => name)
}

/** Refuses a run that meets another operation than those for which it was admitted: `own`. */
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
  if (observed !== undefined) error.found = { record: unfinished, observed }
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

interface Known {
  canAbort?: boolean
  /** Without these, the members of the other hosts count as healthy. */
  members?: MemberStates
  /** Replaces the repairs of single members, which need a quorum. */
  ifQuorumIsLost?: string | undefined
}

/** The commands that end an unfinished operation: finish it, roll it back, or repair the member of a lost host. */
export function waysOut(operation: OperationRecord, away: readonly NodeName[], known: Known = {}): string[] {
  if (operation.claimed !== true) return commandsFor(operation, away, known)
  if (operation.finish === '') return ['if a newer etcd-deploy has begun it, finish it with that one', claimRemoval]
  return [claimCaution, ...commandsFor(operation, away, known), claimRemoval]
}

function commandsFor(
  record: OperationRecord,
  away: readonly NodeName[],
  { canAbort = true, members, ifQuorumIsLost }: Known,
): string[] {
  const operation = typedOperation(record)
  const back = canAbort ? abortLine(record) : undefined
  const ways = [
    `finish it: ${finishCommand(record)}`,
    ...(operation.name === 'restore' ? away.map((host) => `if the host of ${host} is dead, add it to --gone`) : []),
    ...(back === undefined
      ? []
      : [`or ${abortDoes[record.name] ?? 'cancel it, if it has changed nothing yet'}: ${back}`]),
  ]
  if (operation.name === 'restore' && !operation.canCancel) return [...ways, `or end the cluster: ${suggest`down`}`]
  if (ifQuorumIsLost !== undefined) return [...ways, `or, ${ifQuorumIsLost}`]
  const stateOf: StateOf = (name) => {
    const state = members?.stateOf(name) ?? { kind: 'healthy' }
    if (!away.includes(name) || state.kind === 'absent') return state
    // Without the member list, the node of an add may not be a member yet.
    return { kind: operation.name === 'member add' && name === operation.node ? 'absent' : 'lost' }
  }
  const lost = away.filter((host) => operation.name !== 'member remove' || host !== operation.node)
  const names = [...lost, ...(members?.names.filter((name) => !away.includes(name)) ?? [])]
  return [
    ...ways,
    ...lost.flatMap((host) => {
      const repairs = repairsOf(host, record, { names, stateOf }).map(repairLine).join(', or ')
      return repairs === '' ? [] : [`or, if the host of ${host} is permanently lost: ${repairs}`]
    }),
  ]
}

/** For the operations whose `--abort` does more than to cancel one that has changed nothing. */
const abortDoes: Readonly<Record<string, string>> = {
  'rotate-certs --ca': 'roll it back',
  'exec --rolling': 'skip the remaining hosts, and start the stopped member',
}

export function abortsAfterChanges({ name }: OperationRecord): boolean {
  return Object.hasOwn(abortDoes, name)
}

export function awayIn(observed: ObservedState | undefined): NodeName[] {
  return [...(observed?.hosts ?? [])].flatMap(([name, on]) => (on.kind === 'unreachable' ? [name] : []))
}

/** Returns the command that cancels the operation, or undefined if it has none or is already being cancelled. */
export function abortLine({ name, finish }: Pick<OperationRecord, 'name' | 'finish'>): string | undefined {
  const args = storedSuggestion(finish)
  const operation = typedOperation({ name })
  if ((operation.name === 'restore' && !operation.canCancel) || finish === '' || args.includes('--abort'))
    return undefined
  const own = args.slice(0, endOfOptions(args)).filter((word) => word !== '--continue')
  return suggest`${own} --abort`
}
