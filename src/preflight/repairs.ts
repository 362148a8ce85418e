import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { NodeName } from '#inventory/model.ts'
import { admit, type Request, type StateOf } from './admit.ts'
import { nodeOf } from './typed-operation.ts'

/** A command that repairs a member, and that the unfinished operation admits. */
export type Repair = Request & { command: 'member replace' | 'member remove'; node: NodeName }

export interface MemberStates {
  names: readonly NodeName[]
  stateOf: StateOf
}

/** Returns the repairs for a member that has lost its host or its data, the best one first. */
export function repairsOf(
  node: NodeName,
  record: OperationRecord | undefined,
  { names, stateOf }: MemberStates,
): Repair[] {
  const needsRepair = (name: NodeName): boolean => {
    const { kind, id } = stateOf(name)
    return kind === 'lost' || (kind === 'without data' && id !== undefined)
  }
  // A replacement needs the hosts and the data of all other voters. It drops the learner of an unfinished join.
  const isDropped = (name: NodeName): boolean =>
    record !== undefined && nodeOf(record) === name && stateOf(name).isLearner === true
  const isOneOfSeveral = names.some((name) => name !== node && !isDropped(name) && needsRepair(name))
  const replace: Repair = { command: 'member replace', node, namesOtherHost: stateOf(node).kind !== 'without data' }
  const remove: Repair = { command: 'member remove', node }
  // Only its own unfinished replacement can do without a member in etcd's list.
  const isNoMember = stateOf(node).kind === 'absent' && !(record?.name === 'member replace' && nodeOf(record) === node)
  return (isOneOfSeveral || isNoMember ? [remove] : [replace, remove]).filter(
    (repair) => admit(repair, record, stateOf).does !== 'refuse',
  )
}

export function repairLine(repair: Repair): string {
  const { node } = repair
  if (repair.command === 'member remove') return suggest`member remove ${node}`
  return 'namesOtherHost' in repair && repair.namesOtherHost
    ? suggest`member replace ${node} --with ADDRESS`
    : suggest`member replace ${node}`
}
