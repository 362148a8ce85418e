import { DeployError, exitCode } from '#base/errors.ts'
import { endOfOptions, storedSuggestion, suggest } from '#base/suggest.ts'
import { finishCommand, operationText, type OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { stateOfMember } from '#observe/member-state.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { StoredState } from '#state/state.ts'
import { admit, type CommandRequest, type StateOf } from './admit.ts'
import { repairLine, repairsOf, type MemberStates, type Repair } from './repairs.ts'
import { isRestore, typedOperation, withSuspended } from './typed-operation.ts'

/**
 * An operation is a command with several stages, which writes a record so that it can be resumed. While such a record
 * exists, most other commands are refused with this error. The run that wrote the record may still be active.
 */
export class OperationUnfinished extends DeployError {
  /** The record and the state of the hosts, from which `explainUnfinished` drops the advice that can no longer work. */
  found?: { record: OperationRecord; observed: ObservedState }
}

/**
 * Returns the record of the unfinished operation, if there is one. It is stored on the controller (`local`) and on the
 * hosts. A record that only hosts have is marked `claimed`, because root on a host could have forged it. A record's
 * `finish` is the command that resumes the operation, and is empty if the record could not be read.
 */
export function unfinishedOperation(
  observed: ObservedState,
  local: OperationRecord | undefined,
): OperationRecord | undefined {
  if (hasEndedElsewhere(observed, local)) return undefined
  return newerHostRecord(observed) ?? local ?? mostCommonHostRecord(observed)
}

/**
 * Returns the hosts' record if a newer etcd-deploy has written it. That release has continued the operation, and
 * resuming from the local record would overwrite its progress. Most of the reachable hosts must have such a record, so
 * that one host cannot block an operation of this controller.
 */
function newerHostRecord(observed: ObservedState): OperationRecord | undefined {
  const records = reachedHosts(observed).map(([, hostState]) => hostState.operation)
  const newer = records.filter((record) => record?.isNewer === true)
  return newer.length >= quorumOf(records.length) ? newer[0] : undefined
}

/** The record that most hosts have, so that one host cannot hide that of the others. */
function mostCommonHostRecord(observed: ObservedState): OperationRecord | undefined {
  const hostRecords = reachedHosts(observed).flatMap(([, hostState]) => hostState.operation ?? [])
  const [largestGroup = []] = [...Map.groupBy(hostRecords, operationText).values()].toSorted(
    (a, b) => b.length - a.length,
  )
  if (largestGroup[0] === undefined) return undefined
  const { claimedPause: _, ...withoutPause } = largestGroup[0]
  // `claimedPause` is the stage after which a record says that the operation is paused. The records were grouped
  // without it, so trust it only if a majority of all hosts report it.
  const hasMajorityPause = ({ claimedPause }: OperationRecord): boolean =>
    largestGroup.filter((other) => other.claimedPause === claimedPause).length >= quorumOf(observed.hosts.size)
  return largestGroup.find(hasMajorityPause) ?? withoutPause
}

/** Whether another controller has finished the operation. Resuming it here would restore an outdated state. */
export function hasEndedElsewhere({ hosts }: ObservedState, local: OperationRecord | undefined): boolean {
  const all = [...hosts.values()]
  return (
    // The hosts once had the record too, and now every host answers that it has none.
    local?.onHosts === true &&
    all.length > 0 &&
    all.every((hostState) => hostState.kind === 'reached' && hostState.operation === undefined)
  )
}

/**
 * Like `unfinishedOperation`, but reads the controller's record itself, and deletes it if another controller has
 * finished the operation.
 */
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
  request: CommandRequest,
  unfinished: OperationRecord | undefined,
  { cluster, observed }: { cluster: Cluster; observed: ObservedState },
): Problem[] {
  const { does } = admit(request, unfinished, statesIn(cluster, observed))
  return does === 'refuse' ? checkUnfinished(unfinished, undefined, observed) : []
}

/**
 * Whether advice may name `recover`. That ends an unfinished `snapshot restore` only if its new cluster has served. The
 * resumed restore finds that out, and then names `recover` itself.
 */
export function mayAdviseRecover(unfinished: OperationRecord | undefined, stateOf: StateOf): boolean {
  if (isRestore(unfinished)) return unfinished?.name === 'recover'
  return admit({ command: 'recover' }, unfinished, stateOf).does !== 'refuse'
}

/** The repairs for this member that the operation on the hosts admits. */
export function admittedRepairs(cluster: Cluster, name: NodeName, observed: ObservedState): Repair[] {
  return repairsOf(name, unfinishedOperation(observed, undefined), memberStates(cluster, observed))
}

export function memberStates(cluster: Cluster, observed: ObservedState): MemberStates {
  return { names: cluster.nodes.map(({ name }) => name), stateOf: statesIn(cluster, observed) }
}

/**
 * A repair can suspend an unfinished operation. Returns the name of this operation and of those that it has suspended,
 * for `admittedNames` of `checkUnfinished`.
 */
export function recordNames(record: OperationRecord | undefined): string[] {
  return withSuspended(record).map(({ name }) => name)
}

/** Refuses a run if an operation is unfinished, unless that operation is one of `admittedNames`. */
export function checkUnfinished(
  unfinished: OperationRecord | undefined,
  admittedNames: string | readonly string[] | undefined,
  observed?: ObservedState,
): Problem[] {
  if (unfinished === undefined || [admittedNames].flat().includes(unfinished.name)) return []
  const error = new OperationUnfinished({
    exitCode: exitCode.refused,
    code: 'operation-unfinished',
    message: unfinishedText(unfinished),
    tried: 'look for operation records beside the inventory and on the hosts',
    answered: originOf(unfinished, observed),
    next: commandsToEnd(unfinished, unreachableHostsIn(observed)),
  })
  if (observed !== undefined) error.found = { record: unfinished, observed }
  return [{ error }]
}

function unfinishedText({ name, finish, isNewer }: OperationRecord): string {
  if (isNewer) return 'an operation record was written by a newer etcd-deploy'
  return finish === '' ? 'an operation record cannot be read' : `the operation ${name} is unfinished`
}

/** Says who has begun the operation, and which hosts claim that if the controller has no record of it. */
export function originOf(operation: OperationRecord, observed: ObservedState | undefined): string {
  const since = operation.since === '' ? '' : ` at ${operation.since.replace(/\.\d+Z$/, 'Z')}`
  const by = operation.controller === '' ? '' : ` by ${operation.controller}`
  if (operation.claimed !== true) return `started${since}${by}`
  const hosts = observed === undefined ? [] : hostsClaiming(operation, observed)
  return `started${since}${by}, as claimed by ${hosts.join(', ') || 'a host'}; this controller has no record of it`
}

export function hostsClaiming(unverifiedRecord: OperationRecord, observed: ObservedState): NodeName[] {
  return reachedHosts(observed).flatMap(([name, hostState]) =>
    hostState.operation !== undefined && operationText(hostState.operation) === operationText(unverifiedRecord)
      ? [name]
      : [],
  )
}

export const unverifiedRecordCaution =
  'root on a host can write such a record, so first make sure that a colleague has begun this'
export const unverifiedRecordRemoval =
  'if no colleague has begun it: on each host that claims it, delete /var/lib/etcd-deploy/etcd/operation.json (with service.name, that name instead of etcd)'

interface AdviceFacts {
  canAbort?: boolean
  /** The states of the members. Without them, the members of the reachable hosts count as healthy. */
  members?: MemberStates
  /** Advice that replaces the repairs of single members, which need a quorum. */
  ifQuorumIsLost?: string | undefined
}

/** The commands that end an unfinished operation: finish it, roll it back, or repair the member of a lost host. */
export function commandsToEnd(
  operation: OperationRecord,
  unreachableHosts: readonly NodeName[],
  facts: AdviceFacts = {},
): string[] {
  if (operation.claimed !== true) return commandsFor(operation, unreachableHosts, facts)
  // A record that cannot be read has no command that finishes it.
  if (operation.finish === '')
    return ['if a newer etcd-deploy has begun it, finish it with that one', unverifiedRecordRemoval]
  const deadHostsCaution = operation.finish.includes(' --gone ')
    ? ['make sure that the hosts in --gone cannot start again']
    : []
  return [
    unverifiedRecordCaution,
    ...deadHostsCaution,
    ...commandsFor(operation, unreachableHosts, facts),
    unverifiedRecordRemoval,
  ]
}

function commandsFor(
  record: OperationRecord,
  unreachableHosts: readonly NodeName[],
  { canAbort = true, members, ifQuorumIsLost }: AdviceFacts,
): string[] {
  const operation = typedOperation(record)
  const abortCommand = canAbort ? abortLine(record) : undefined
  const advice = [
    `finish it: ${finishCommand(record)}`,
    ...(operation.name === 'restore'
      ? unreachableHosts.map((host) => `if the host of ${host} is dead and cannot start again, add it to --gone`)
      : []),
    ...(abortCommand === undefined
      ? []
      : [`or ${abortDoes[record.name] ?? 'cancel it, if it has changed nothing yet'}: ${abortCommand}`]),
  ]
  if (operation.name === 'restore' && !operation.canCancel) return [...advice, `or end the cluster: ${suggest`down`}`]
  if (ifQuorumIsLost !== undefined) return [...advice, `or, ${ifQuorumIsLost}`]
  // Find the repairs that would be admitted if the unreachable hosts were permanently lost.
  const stateOf: StateOf = (name) => {
    const state = members?.stateOf(name) ?? { kind: 'healthy' }
    if (!unreachableHosts.includes(name) || state.kind === 'absent') return state
    // Without the member list, the node of an add may not be a member yet.
    return { kind: operation.name === 'member add' && name === operation.node ? 'absent' : 'lost' }
  }
  const hostsToRepair = unreachableHosts.filter((host) => operation.name !== 'member remove' || host !== operation.node)
  const names = [...hostsToRepair, ...(members?.names.filter((name) => !unreachableHosts.includes(name)) ?? [])]
  return [
    ...advice,
    ...hostsToRepair.flatMap((host) => {
      const repairs = repairsOf(host, record, { names, stateOf }).map(repairLine).join(', or ')
      return repairs === '' ? [] : [`or, if the host of ${host} is permanently lost: ${repairs}`]
    }),
  ]
}

/** What `--abort` does, for the operations that allow it even after they have changed members. */
const abortDoes: Readonly<Record<string, string>> = {
  'rotate-certs --ca': 'roll it back',
  'exec --rolling': 'skip the remaining hosts, and start the stopped member',
}

/** Whether `--abort` works for this operation even after it has changed members. */
export function abortsAfterChanges({ name }: OperationRecord): boolean {
  return Object.hasOwn(abortDoes, name)
}

export function unreachableHostsIn(observed: ObservedState | undefined): NodeName[] {
  return [...(observed?.hosts ?? [])].flatMap(([name, hostState]) => (hostState.kind === 'unreachable' ? [name] : []))
}

/** Returns the command that cancels the operation, or undefined if it has none or is already being cancelled. */
export function abortLine({ name, finish }: Pick<OperationRecord, 'name' | 'finish'>): string | undefined {
  const args = storedSuggestion(finish)
  const operation = typedOperation({ name })
  if ((operation.name === 'restore' && !operation.canCancel) || finish === '' || args.includes('--abort'))
    return undefined
  const commandWords = args.slice(0, endOfOptions(args)).filter((word) => word !== '--continue')
  return suggest`${commandWords} --abort`
}
