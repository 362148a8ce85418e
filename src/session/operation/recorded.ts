import { suggest } from '#base/suggest.ts'
import type { EtcdStage, EtcdStep } from '#desired/state.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { unreachableHostAdvice } from '#preflight/lost-host.ts'
import type { Session } from '../session.ts'
import type { ClusterChange } from '../stages/cluster-change.ts'

/**
 * An operation is a command with several stages, which writes a record so that it can be resumed. Each kind of
 * operation implements this interface, through which other commands learn from its record what is unfinished.
 */
export interface RecordedOperation {
  /** Returns the stages of the operation, or undefined if the record is incomplete. */
  stages(record: OperationRecord): Promise<KnownOperation | undefined>
  /**
   * Returns what the operation has changed, apart from files that no member uses yet. An operation without this
   * function cannot be cancelled.
   */
  progress?(cluster: Cluster, record: OperationRecord, observed: ObservedState): ChangesSoFar
  /** If the operation's own command would now be refused: the reason, and the command that ends it instead. */
  deadEnd?(
    context: ObserveContext & Pick<Session, 'state'>,
    record: OperationRecord,
    observed: ObservedState,
  ): Promise<DeadEnd | undefined>
  /** For an operation whose `--abort` rolls its changes back: whether it is too late for that. */
  isPastReturn?(state: Session['state'], record: OperationRecord): Promise<boolean>
  /**
   * An operation such as an upgrade changes the members' files one by one, and can be suspended to add or replace a
   * member. This returns how that new member must be set up. `others` has the hosts of the other members.
   */
  joining?(session: Session, record: OperationRecord, others: ObservedState): Promise<JoinRules>
  /** Describes members that differ between the record and the inventory. Left out if they cannot differ. */
  differences?(cluster: Cluster, record: OperationRecord, observed: ObservedState): string[]
}

export interface DeadEnd {
  why: string
  finish: string
}

/**
 * How a member joins during a suspended operation. It is set up like the other members are now, not like the
 * operation's goal. The resumed operation then treats it like any member.
 */
export interface JoinRules {
  /** How the run that adds the member differs from that of `up`. */
  change: ClusterChange
  /** Returns the steps that take the place of the one that adds the member to etcd's list. */
  add?(step: EtcdStep): readonly EtcdStep[]
  /** Returns a message for the user about how this member joins. */
  note?(name: NodeName): string
}

/** What is needed to run the stages of a recorded operation. */
export interface KnownOperation {
  stages: readonly EtcdStage[]
  /** How their run differs from that of `up`, for example which member joins. */
  running: ClusterChange
}

/**
 * The changes that an unfinished operation has made on the hosts and in etcd. With `nothing`, it can be cancelled. With
 * `changed`, `next` has the commands that finish it or roll it back. With `unknown`, too few hosts were reachable.
 *
 * Sometimes a change cannot be ruled out, but the cluster can only be repaired after a cancellation, as when the quorum
 * is lost during a removal. The result is then `nothing`, and `doubt` tells the user: `etcd may have removed node3
 * already`.
 */
export type ChangesSoFar =
  | { kind: 'nothing'; doubt?: string }
  | { kind: 'changed' | 'unknown'; why: string; next: string[] }

export const nothingChanged: ChangesSoFar = { kind: 'nothing' }

/**
 * Computes the `ChangesSoFar` of an operation that changes the processes of members. `isChanged` tests one host, and
 * `describe` words the result for the hosts that pass.
 */
export function progressOnHosts(
  cluster: Cluster,
  observed: ObservedState,
  isChanged: (hostState: ReachedHost, name: NodeName) => boolean,
  describe: (names: string) => { why: string; next: string[] },
): ChangesSoFar {
  const names = reachedHosts(observed).flatMap(([name, hostState]) => (isChanged(hostState, name) ? [name] : []))
  if (names.length > 0) return { kind: 'changed', ...describe(names.join(', ')) }
  const unreachable = cluster.nodes.map(({ name }) => name).filter((name) => reached(observed, name) === undefined)
  return unreachable.length > 0 ? unknownWithoutHosts(cluster, unreachable, observed) : nothingChanged
}

/** The result `unknown`, for the case that no member has returned etcd's member list. */
export function unknownWithoutMemberList(operation: OperationRecord): ChangesSoFar {
  return {
    kind: 'unknown',
    why: 'no member returned the member list, so it is unknown what the operation has changed',
    next: [`fix the members first: ${suggest`status`} shows the cause`, finishLine(operation)],
  }
}

/** The result `unknown`, for the case that these hosts could not be read. */
export function unknownWithoutHosts(
  cluster: Cluster,
  names: readonly NodeName[],
  observed: ObservedState,
): ChangesSoFar {
  return {
    kind: 'unknown',
    why: `${names.join(', ')} could not be read, so it is unknown what the operation has changed there`,
    next: [
      'run the same command again when the host is reachable',
      ...names.flatMap((name) => unreachableHostAdvice(cluster, name, observed)),
    ],
  }
}

export function finishLine({ finish }: OperationRecord): string {
  return `finish it: ${finishCommand({ finish })}`
}
