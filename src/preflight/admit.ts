import type { OperationRecord } from '#engine/operation.ts'
import type { NodeName } from '#inventory/model.ts'
import type { MemberState } from '#observe/member-state.ts'
import { operationNode, operationNodes, typedOperation, withSuspended, type TypedOperation } from './typed-operation.ts'

/** A command that would change the cluster. Commands that are operations have the same name as their record. */
export type CommandRequest =
  | { command: 'rotate-certs --ca' | 'tls enable' | 'upgrade' | 'exec --rolling' | 'change-ip' }
  /** With `takesBack`, the command rebuilds a lost `pki/` from the hosts of a cluster that it has set up before. */
  | { command: 'adopt'; takesBack?: boolean }
  | { command: 'member add' | 'member remove'; node: NodeName }
  /** `namesOtherHost`: `--with` names another host than the one that the node has now. */
  | { command: 'member replace'; node: NodeName; namesOtherHost?: boolean }
  | { command: 'snapshot restore' | 'snapshot restore --replace' | 'recover' }
  | { command: 'start' | 'restart'; on?: ReadonlySet<NodeName> | undefined }
  | { command: 'rotate-certs --if-expiring' | 'certs revoke' | 'space --reclaim' | 'keys restore' }
  /** Stands for every command that is not listed above. */
  | { command: 'up' }

/**
 * What happens to a command that is run while an operation is unfinished. An operation is a command with several
 * stages, such as `member replace`, whose record lets it resume after an interruption.
 */
export type Admission =
  /** The command runs, and the operation stays as it is. */
  | { does: 'run' }
  | { does: 'resume' }
  /**
   * The command begins its own operation. The record `suspended` is set aside, and can be resumed afterwards. With
   * `suspend`, it holds all operations that were unfinished. With `end`, at least one of them is dropped for good.
   */
  | { does: 'suspend' | 'end'; suspended: OperationRecord | undefined }
  | { does: 'refuse' }

/** Returns the state of a node's member, such as `healthy`, `down` or `lost`. */
export type StateOf = (name: NodeName) => MemberState

/**
 * Decides whether a command may run while an operation is unfinished. Repairs take priority, planned work waits, and
 * members change one at a time. This does not check the quorum: each command does that itself.
 *
 * `record` is that of the newest operation. If that has suspended another one, it holds its record as `suspended`, and
 * so on in a chain, which `withSuspended` lists.
 */
export function admit(request: CommandRequest, record: OperationRecord | undefined, stateOf: StateOf): Admission {
  if (record === undefined) return { does: 'run' }
  const operation = typedOperation(record)
  // Repeating a command resumes it. A member command does so only for the same node, which is checked below.
  if (request.command === record.name && !('node' in request)) return { does: 'resume' }
  switch (request.command) {
    case 'member add':
    case 'member remove':
    case 'member replace':
      return admitMemberCommand(request, record, stateOf)
    case 'upgrade':
    case 'exec --rolling':
    case 'change-ip':
      // These may suspend only a CA rotation. It can be paused for months, and `pki/` records what the members need
      // meanwhile.
      return operation.name === 'rotate-certs --ca' ? { does: 'suspend', suspended: record } : refuse
    case 'snapshot restore --replace':
    case 'recover':
      // Do not replace an unfinished restore, as only its record says which data it restores. There is one exception: a
      // restore can start one member and let the others join (`throughOneMember`). That cluster may have served and
      // then lost its quorum, which only `recover` repairs.
      if (operation.name === 'restore' && !(request.command === 'recover' && operation.throughOneMember)) return refuse
      // The new cluster will match the inventory, so keep only the operations that still wait for clients.
      return suspendRemainder(record, (each) => (waitsForClients.includes(each.name) ? each : undefined))
    case 'rotate-certs --if-expiring':
    case 'certs revoke':
    case 'space --reclaim':
      return runIf(withSuspended(record).every((each) => keepsMembers.includes(each.name)))
    case 'restart':
      // Treat the restart of members that are down like a start: they may only need a new process, with their present
      // files.
      return request.on !== undefined &&
        operation.name !== 'adopt' &&
        [...request.on].every((name) => stateOf(name).kind === 'down')
        ? admit({ ...request, command: 'start' }, record, stateOf)
        : refuse
    case 'start':
      // Nothing is started during a restore, or if the record is `unknown` or `unreadable` to this release. And `--on`
      // must not name the member that the operation adds or removes, unless the cluster is down and may need its vote.
      return runIf(
        !['restore', 'unknown', 'unreadable'].includes(operation.name) &&
          operationNodes(record).every((node) => request.on?.has(node) !== true || mayBeNeededForQuorum(stateOf(node))),
      )
    case 'keys restore':
      return runIf(operation.name !== 'restore')
    case 'adopt':
      if (request.takesBack !== true) return refuse
      // Allow the rebuilding of a lost `pki/`, as no operation can finish without it. This ends a CA rotation, whose
      // record refers to the CAs by their numbers in the lost copy.
      return operation.name === 'rotate-certs --ca' ? { does: 'end', suspended: undefined } : { does: 'run' }
    case 'rotate-certs --ca':
    case 'tls enable':
    case 'snapshot restore':
    case 'up':
      return refuse
  }
}

/**
 * These operations change neither members nor addresses, so the certificates in `pki/` stay valid while they are
 * unfinished.
 */
const keepsMembers: readonly string[] = ['rotate-certs --ca', 'tls enable', 'upgrade', 'exec --rolling']

/** These operations pause until the user has given the clients new certificates or endpoints. */
const waitsForClients: readonly string[] = ['rotate-certs --ca', 'tls enable']

const refuse: Admission = { does: 'refuse' }

function runIf(isAdmitted: boolean): Admission {
  return isAdmitted ? { does: 'run' } : refuse
}

function mayBeNeededForQuorum({ kind, isClusterDown }: MemberState): boolean {
  return kind === 'down' && isClusterDown === true
}

type MemberRequest = Extract<CommandRequest, { node: NodeName }>
type MemberOperation = Extract<TypedOperation, { node: NodeName }>

/**
 * Decides on `member add`, `member remove` and `member replace`. If an operation on another node's member is
 * unfinished, the command may run only as a repair, or as a removal after that operation's new member has joined.
 */
function admitMemberCommand(request: MemberRequest, record: OperationRecord, stateOf: StateOf): Admission {
  const { command, node } = request
  const operation = typedOperation(record)
  if (operation.name === 'restore' || operation.name === 'unreadable') return refuse
  if ('node' in operation) {
    if (operation.node === node) return admitForSameNode(request, operation, record, stateOf(node))
    if (command === 'member add') return refuse
    const needsRepair = !['healthy', 'joining', 'absent'].includes(stateOf(node).kind)
    // Once the new member votes, its operation has only files left to update. This command updates them too, so drop
    // that record.
    const hasJoined = operation.name !== 'member remove' && isNewMemberIn(operation, stateOf(operation.node), 'healthy')
    if (hasJoined && (needsRepair || command === 'member remove'))
      return suspendRemainder(record, (each) => (each === record ? undefined : remainderWithout(each, node)))
    if (!needsRepair) return refuse
  }
  // From here on, the command counts as a repair and suspends the operation. That includes `member add`, as a removal
  // can leave too few voters for a rolling restart. The exception is `adopt`, which takes over members from another
  // tool: adding one beside that tool's members needs a consent that `member add` cannot ask for.
  if (command === 'member add' && operation.name === 'adopt') return refuse
  // During an unknown operation, it is unclear how a new member must be set up to match the others.
  if (command !== 'member remove' && operation.name === 'unknown') return refuse
  return suspendRemainder(record, (each) => (command === 'member add' ? each : remainderWithout(each, node)))
}

/** Decides on a command for the very node that the unfinished operation adds, removes or replaces. */
function admitForSameNode(
  request: MemberRequest,
  operation: MemberOperation,
  record: OperationRecord,
  state: MemberState,
): Admission {
  // The command takes the place of the operation. What that operation had suspended stays suspended.
  const supersede: Admission = { does: 'end', suspended: record.suspended }
  const { command } = request
  // The new member has lost its data too, so the operation cannot continue with it.
  if (command === 'member replace' && isNewMemberIn(operation, state, 'without data')) return supersede
  // The same command resumes the operation, unless the user now wants the new member on another host.
  if (command === operation.name)
    return 'namesOtherHost' in request && request.namesOtherHost ? supersede : { does: 'resume' }
  if (command === 'member remove') return supersede
  // An unfinished `member add` gives way to a replacement only if etcd has its member, and that is not healthy.
  const canReplace = command === 'member replace' && operation.name === 'member add'
  return canReplace && !['healthy', 'absent'].includes(state.kind) ? supersede : refuse
}

/**
 * Whether etcd lists the member that the operation adds, and it is in the state `wanted`. During a replacement, the
 * node's member may still be the old one, which has the ID `oldId`.
 */
function isNewMemberIn({ oldId }: MemberOperation, { kind, id }: MemberState, wanted: MemberState['kind']): boolean {
  return kind === wanted && id !== undefined && id !== oldId
}

/** Returns what an operation has left to do once this node's member is removed or replaced. */
function remainderWithout(record: OperationRecord, node: NodeName): OperationRecord | undefined {
  const operation = typedOperation(record)
  if (operation.name !== 'change-ip') return operationNode(record) === node ? undefined : record
  const moves = operation.moves.filter((move) => move.node !== node)
  return moves.length === 0 ? undefined : { ...record, args: { ...record.args, moves } }
}

/**
 * Suspends this operation and those that it has suspended. For each record, `remainderOf` returns the work that
 * remains, or undefined to drop the record.
 */
function suspendRemainder(
  record: OperationRecord,
  remainderOf: (each: OperationRecord) => OperationRecord | undefined,
): Admission {
  const all = withSuspended(record)
  const kept = all.flatMap((each) => remainderOf(each) ?? [])
  // Link the remaining records into a chain again, in which each one holds the next as `suspended`.
  const suspended = kept.reduceRight<OperationRecord | undefined>(
    (inner, { suspended: _, ...each }) => ({ ...each, ...(inner && { suspended: inner }) }),
    undefined,
  )
  return { does: kept.length === all.length ? 'suspend' : 'end', suspended }
}
