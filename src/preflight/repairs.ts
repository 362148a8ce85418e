import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { NodeName } from '#inventory/model.ts'
import { admit, type CommandRequest, type StateOf } from './admit.ts'
import { operationNode } from './typed-operation.ts'

/** A command that repairs a member, and that the unfinished operation admits. */
export type Repair = CommandRequest & { command: 'member replace' | 'member remove'; node: NodeName }

/** The names of the nodes, and the state of each one's member. */
export interface MemberStates {
  names: readonly NodeName[]
  stateOf: StateOf
}

/**
 * Returns the repairs for a member that has lost its host or its data, the best one first. `record` is that of the
 * unfinished operation, such as an interrupted `member add`, which may forbid some repairs.
 */
export function repairsOf(
  node: NodeName,
  record: OperationRecord | undefined,
  { names, stateOf }: MemberStates,
): Repair[] {
  const needsRepair = (name: NodeName): boolean => {
    const { kind, id } = stateOf(name)
    return kind === 'lost' || (kind === 'without data' && id !== undefined)
  }
  // A replacement needs the hosts and the data of all other voters. The learner of an unfinished join does not count,
  // as the replacement removes it.
  const isDropped = (name: NodeName): boolean =>
    record !== undefined && operationNode(record) === name && stateOf(name).isLearner === true
  const anotherNeedsRepair = names.some((name) => name !== node && !isDropped(name) && needsRepair(name))
  const replace: Repair = { command: 'member replace', node, namesOtherHost: stateOf(node).kind !== 'without data' }
  const remove: Repair = { command: 'member remove', node }
  // `member replace` needs a member in etcd's list, unless it resumes the replacement of this node.
  const isNoMember =
    stateOf(node).kind === 'absent' && !(record?.name === 'member replace' && operationNode(record) === node)
  return (anotherNeedsRepair || isNoMember ? [remove] : [replace, remove]).filter(
    (repair) => admit(repair, record, stateOf).does !== 'refuse',
  )
}

/** Returns the command line of a repair, for advice. */
export function repairLine(repair: Repair): string {
  const { node } = repair
  if (repair.command === 'member remove') return suggest`member remove ${node}`
  return 'namesOtherHost' in repair && repair.namesOtherHost
    ? suggest`member replace ${node} --with ADDRESS`
    : suggest`member replace ${node}`
}
