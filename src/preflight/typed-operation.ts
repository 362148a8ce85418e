import type { OperationRecord } from '#engine/operation.ts'
import type { NodeName } from '#inventory/model.ts'
import type { Move } from '#inventory/move.ts'

/**
 * An operation is a command with several stages, whose stored record lets it resume after an interruption. The
 * arguments in a record are untyped. This type has those that other commands must know, for each kind of operation.
 */
export type TypedOperation =
  | { name: 'rotate-certs --ca' | 'tls enable' | 'upgrade' | 'exec --rolling' | 'adopt' }
  /** `restoresQuorum`: the members lost their old addresses, and with them the quorum. */
  | { name: 'change-ip'; moves: readonly Move[]; restoresQuorum: boolean }
  /** `oldId`: the member that leaves. */
  | { name: 'member add' | 'member remove' | 'member replace'; node: NodeName; oldId: string | undefined }
  /** `canCancel`: it replaces an old cluster. `throughOneMember`: that member may serve before the others have joined. */
  | { name: 'restore'; canCancel: boolean; throughOneMember: boolean }
  /**
   * An operation that this release does not know, or a record that it cannot read. A later release may have written it.
   */
  | { name: 'unknown' | 'unreadable' }

type Named = Pick<OperationRecord, 'name'> & Partial<OperationRecord>

/**
 * Reads a record. In its arguments, `copy` names the copies of the data that `change-ip` makes if it has to restore the
 * quorum, and `onHost` is set if a restore starts from a file on one member's host.
 */
export function typedOperation({ name, args = {}, finish }: Named): TypedOperation {
  const { node, id, moves, copy, onHost } = args
  switch (name) {
    case 'rotate-certs --ca':
    case 'tls enable':
    case 'upgrade':
    case 'exec --rolling':
    case 'adopt':
      return { name }
    case 'change-ip':
      return { name, moves: Array.isArray(moves) ? (moves as Move[]) : [], restoresQuorum: copy !== undefined }
    case 'member add':
    case 'member remove':
    case 'member replace':
      if (typeof node !== 'string') return { name: 'unreadable' }
      return { name, node, oldId: typeof id === 'string' ? id : undefined }
    case 'snapshot restore':
    case 'snapshot restore --replace':
    case 'recover':
      return { name: 'restore', canCancel: name !== 'snapshot restore', throughOneMember: onHost !== undefined }
    default:
      // `finish` is the command that finishes the operation. It is empty in the stand-in for an unreadable record.
      return { name: finish === '' ? 'unreadable' : 'unknown' }
  }
}

export function isRestore(record: Named | undefined): boolean {
  return record !== undefined && typedOperation(record).name === 'restore'
}

/** The node that the operation adds, removes or replaces. */
export function operationNode(record: OperationRecord): NodeName | undefined {
  const operation = typedOperation(record)
  return 'node' in operation ? operation.node : undefined
}

/** Returns this record, then those that it has suspended. */
export function withSuspended(record: OperationRecord | undefined): OperationRecord[] {
  return record === undefined ? [] : [record, ...withSuspended(record.suspended)]
}

/** The nodes that this operation and the suspended ones add, remove or replace. */
export function operationNodes(record: OperationRecord | undefined): NodeName[] {
  return withSuspended(record).flatMap((each) => operationNode(each) ?? [])
}
