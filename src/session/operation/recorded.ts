import { suggest } from '#base/suggest.ts'
import type { EtcdStage, EtcdStep } from '#desired/state.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { waysWithout } from '#preflight/lost-host.ts'
import type { Session } from '../session.ts'
import type { ClusterChange } from '../stages/cluster-change.ts'

/** Describes an unfinished operation to other commands, from its record. */
export interface RecordedOperation {
  /** Returns the stages of the operation, or undefined if the record is incomplete. */
  stages(record: OperationRecord): Promise<KnownOperation | undefined>
  /**
   * Returns what the operation has changed, apart from files that no member uses yet. An operation without this
   * function cannot be cancelled.
   */
  progress?(cluster: Cluster, record: OperationRecord, observed: ObservedState): Progress
  /** For an operation whose `--abort` rolls its changes back: whether that is no longer possible. */
  isPastReturn?(state: Session['state'], record: OperationRecord): Promise<boolean>
  /**
   * For an operation that changes the members' files one by one: how a member joins while it is suspended. `others` has
   * the hosts of the other members.
   */
  joining?(session: Session, record: OperationRecord, others: ObservedState): Promise<JoinRules>
  /** Describes members that differ between the record and the inventory. Left out if they cannot differ. */
  differences?(cluster: Cluster, record: OperationRecord, observed: ObservedState): string[]
}

/** The new member resembles the others, not the goal. The resumed operation then treats it like any member. */
export interface JoinRules {
  change: ClusterChange
  /** Returns the steps that take the place of the one that adds the member to etcd's list. */
  add?(step: EtcdStep): readonly EtcdStep[]
  note?(name: NodeName): string
}

export interface KnownOperation {
  stages: readonly EtcdStage[]
  running: ClusterChange
}

/**
 * The changes that an unfinished operation has made on the hosts and in etcd. With `nothing`, it can be cancelled. With
 * `changed`, `next` has the commands that finish it or roll it back. With `unknown`, too few hosts were reachable.
 * `doubt` names a change that cannot be ruled out, if cancelling is the only way to a repair.
 */
export type Progress =
  | { kind: 'nothing'; doubt?: string }
  | { kind: 'changed' | 'unknown'; why: string; next: string[] }

export const nothingChanged: Progress = { kind: 'nothing' }

/** For an operation that changes the processes of members. `changed`: describes the hosts that it has changed. */
export function progressOnHosts(
  cluster: Cluster,
  observed: ObservedState,
  isChanged: (on: ReachedHost, name: NodeName) => boolean,
  changed: (names: string) => { why: string; next: string[] },
): Progress {
  const names = reachedHosts(observed).flatMap(([name, on]) => (isChanged(on, name) ? [name] : []))
  if (names.length > 0) return { kind: 'changed', ...changed(names.join(', ')) }
  const absent = cluster.nodes.map(({ name }) => name).filter((name) => reached(observed, name) === undefined)
  return absent.length > 0 ? withoutHosts(cluster, absent, observed) : nothingChanged
}

export function withoutMemberList(operation: OperationRecord): Progress {
  return {
    kind: 'unknown',
    why: 'no member returned the member list, so it is unknown what the operation has changed',
    next: [`fix the members first: ${suggest`status`} shows the cause`, finishLine(operation)],
  }
}

export function withoutHosts(cluster: Cluster, names: readonly NodeName[], observed: ObservedState): Progress {
  return {
    kind: 'unknown',
    why: `${names.join(', ')} could not be read, so it is unknown what the operation has changed there`,
    next: [
      'run the same command again when the host is reachable',
      ...names.flatMap((name) => waysWithout(cluster, name, observed)),
    ],
  }
}

export function finishLine({ finish }: OperationRecord): string {
  return `finish it: ${finishCommand({ finish })}`
}
