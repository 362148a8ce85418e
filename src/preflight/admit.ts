import type { OperationRecord } from '#engine/operation.ts'
import type { NodeName } from '#inventory/model.ts'
import type { MemberState } from '#observe/member-state.ts'
import { nodeOf, operationNodes, typedOperation, withSuspended, type TypedOperation } from './typed-operation.ts'

/** A command that would change the cluster. Those with a record are named as in that record. */
export type Request =
  | { command: 'rotate-certs --ca' | 'tls enable' | 'upgrade' | 'exec --rolling' | 'change-ip' }
  /** `takesBack`: it rebuilds a lost `pki/`. */
  | { command: 'adopt'; takesBack?: boolean }
  | { command: 'member add' | 'member remove'; node: NodeName }
  /** `namesOtherHost`: `--with` names another host than the one that the node has now. */
  | { command: 'member replace'; node: NodeName; namesOtherHost?: boolean }
  | { command: 'snapshot restore' | 'snapshot restore --replace' | 'recover' }
  | { command: 'start' | 'restart'; on?: ReadonlySet<NodeName> | undefined }
  | { command: 'rotate-certs --if-expiring' | 'certs revoke' | 'space --reclaim' | 'keys restore' }
  /** Stands for all further commands. */
  | { command: 'up' }

export type Admission =
  /** The command runs, and the operation stays as it is. */
  | { does: 'run' }
  | { does: 'resume' }
  /** The command begins its own operation. `suspended` waits until that has ended; `end` drops at least one record. */
  | { does: 'suspend' | 'end'; suspended: OperationRecord | undefined }
  | { does: 'refuse' }

export type StateOf = (name: NodeName) => MemberState

/**
 * The one rule for what may run while an operation is unfinished. Repair comes first; planned work waits, and members
 * change one at a time. Each command checks the quorum itself.
 */
export function admit(request: Request, record: OperationRecord | undefined, stateOf: StateOf): Admission {
  if (record === undefined) return { does: 'run' }
  const operation = typedOperation(record)
  if (request.command === record.name && !('node' in request)) return { does: 'resume' }
  switch (request.command) {
    case 'member add':
    case 'member remove':
    case 'member replace':
      return admitMemberCommand(request, record, stateOf)
    case 'upgrade':
    case 'exec --rolling':
    case 'change-ip':
      // A CA rotation may rest for months, and `pki/` records what the members need meanwhile.
      return operation.name === 'rotate-certs --ca' ? { does: 'suspend', suspended: record } : refuse
    case 'snapshot restore --replace':
    case 'recover':
      // Only its record knows the data of a restore. But one whose first members have served can lose its quorum, too.
      if (operation.name === 'restore' && !(request.command === 'recover' && operation.throughOneMember)) return refuse
      // The new cluster matches the inventory, so only the operations that wait for clients have work left.
      return suspendRemainder(record, (each) => (waitsForClients.includes(each.name) ? each : undefined))
    case 'rotate-certs --if-expiring':
    case 'certs revoke':
    case 'space --reclaim':
      return runIf(withSuspended(record).every((each) => keepsMembers.includes(each.name)))
    case 'restart':
      // A member that does not serve may only need a new start, with the files that it has.
      return request.on !== undefined &&
        operation.name !== 'adopt' &&
        [...request.on].every((name) => stateOf(name).kind === 'down')
        ? admit({ ...request, command: 'start' }, record, stateOf)
        : refuse
    case 'start':
      // Only the operation itself may start the member that it adds or removes. But it needs a quorum, which may need that member.
      return runIf(
        !['restore', 'unknown', 'unreadable'].includes(operation.name) &&
          operationNodes(record).every((node) => request.on?.has(node) !== true || mayBeNeededForQuorum(stateOf(node))),
      )
    case 'keys restore':
      return runIf(operation.name !== 'restore')
    case 'adopt':
      if (request.takesBack !== true) return refuse
      // No operation can be finished without `pki/`. The record of a rotation names CAs as the lost copy counted them.
      return operation.name === 'rotate-certs --ca' ? { does: 'end', suspended: undefined } : { does: 'run' }
    case 'rotate-certs --ca':
    case 'tls enable':
    case 'snapshot restore':
    case 'up':
      return refuse
  }
}

/** These change neither members nor addresses, so the certificates in `pki/` fit throughout. */
const keepsMembers: readonly string[] = ['rotate-certs --ca', 'tls enable', 'upgrade', 'exec --rolling']

const waitsForClients: readonly string[] = ['rotate-certs --ca', 'tls enable']

const refuse: Admission = { does: 'refuse' }

function runIf(isAdmitted: boolean): Admission {
  return isAdmitted ? { does: 'run' } : refuse
}

function mayBeNeededForQuorum({ kind, isClusterDown }: MemberState): boolean {
  return kind === 'down' && isClusterDown === true
}

type MemberRequest = Extract<Request, { node: NodeName }>
type MemberOperation = Extract<TypedOperation, { node: NodeName }>

function admitMemberCommand(request: MemberRequest, record: OperationRecord, stateOf: StateOf): Admission {
  const { command, node } = request
  const operation = typedOperation(record)
  if (operation.name === 'restore' || operation.name === 'unreadable') return refuse
  if ('node' in operation) {
    if (operation.node === node) return admitForSameNode(request, operation, record, stateOf(node))
    if (command === 'member add') return refuse
    const needsRepair = !['healthy', 'joining', 'absent'].includes(stateOf(node).kind)
    // Once the new member votes, only files are left to update, and the repair does that.
    const hasJoined = operation.name !== 'member remove' && isNewMemberIn(operation, stateOf(operation.node), 'healthy')
    if (hasJoined && (needsRepair || command === 'member remove'))
      return suspendRemainder(record, (each) => (each === record ? undefined : remainderWithout(each, node)))
    if (!needsRepair) return refuse
  }
  // A removal can leave too few voters for a rolling restart, so an add is a repair, too. But it cannot ask for the
  // consent that a member needs beside unconverted ones.
  if (command === 'member add' && operation.name === 'adopt') return refuse
  // A member can join only if it is known what the others look like.
  if (command !== 'member remove' && operation.name === 'unknown') return refuse
  return suspendRemainder(record, (each) => (command === 'member add' ? each : remainderWithout(each, node)))
}

function admitForSameNode(
  request: MemberRequest,
  operation: MemberOperation,
  record: OperationRecord,
  state: MemberState,
): Admission {
  const end: Admission = { does: 'end', suspended: record.suspended }
  const { command } = request
  if (command === 'member replace' && isNewMemberIn(operation, state, 'without data')) return end
  if (command === operation.name)
    return 'namesOtherHost' in request && request.namesOtherHost ? end : { does: 'resume' }
  if (command === 'member remove') return end
  const canReplace = command === 'member replace' && operation.name === 'member add'
  return canReplace && !['healthy', 'absent'].includes(state.kind) ? end : refuse
}

/** Whether etcd lists the member that the operation adds, in this state. */
function isNewMemberIn({ oldId }: MemberOperation, { kind, id }: MemberState, wanted: MemberState['kind']): boolean {
  return kind === wanted && id !== undefined && id !== oldId
}

/** Returns what an operation has left to do once this node's member is removed or replaced. */
function remainderWithout(record: OperationRecord, node: NodeName): OperationRecord | undefined {
  const operation = typedOperation(record)
  if (operation.name !== 'change-ip') return nodeOf(record) === node ? undefined : record
  const moves = operation.moves.filter((move) => move.node !== node)
  return moves.length === 0 ? undefined : { ...record, args: { ...record.args, moves } }
}

/** Suspends the part that `rest` returns of this operation, and of each that it has suspended. */
function suspendRemainder(
  record: OperationRecord,
  rest: (each: OperationRecord) => OperationRecord | undefined,
): Admission {
  const all = withSuspended(record)
  const kept = all.flatMap((each) => rest(each) ?? [])
  const suspended = kept.reduceRight<OperationRecord | undefined>(
    (inner, { suspended: _, ...each }) => ({ ...each, ...(inner && { suspended: inner }) }),
    undefined,
  )
  return { does: kept.length === all.length ? 'suspend' : 'end', suspended }
}
