import { suggest } from '#base/suggest.ts'
import { traitsOf } from '#engine/operation-traits.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { membersWithoutData } from '#observe/data/lost-data.ts'
import { memberOfNode } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import { addedMember, hasJoined } from '../members/partial-join.ts'
import { abortLine, unfinishedOperation } from '../unfinished.ts'

/**
 * Advises how to replace a member that has lost its data. Most unfinished operations and a second such member refuse
 * `member replace`, but not `member remove`.
 */
export function replacement(cluster: Cluster, name: NodeName, observed: ObservedState): string {
  const [replace, remove] = [suggest`member replace ${name}`, suggest`member remove ${name}`]
  const operation = unfinishedOperation(observed, undefined)
  if (operation === undefined || duringReplacement(cluster, operation, name, observed) !== 'in the way') {
    const isOneOfSeveral = membersWithoutData(cluster, observed).some((other) => other !== name)
    return isOneOfSeveral ? `${remove}, and add the member again when the others are healthy` : replace
  }
  if (traitsOf(operation).formsNewCluster === true) return replace
  const { node, id } = operation.args
  if (node === undefined) return `${remove}, then finish ${operation.name}, and add the member again`
  const removesIt = node === name && id === memberOfNode(cluster, name, observed)?.id
  if (removesIt) return finishCommand(operation)
  if (node === name || hasJoined(cluster, operation, observed)) return `${remove}, and add the member again`
  // If it is too late for `--abort`, its refusal names the command that ends the operation.
  return `first end ${operation.name} with ${abortLine(operation) ?? finishCommand(operation)}, then ${replace}`
}

/** Returns the part of an unfinished operation that waits until `member replace NAME` has ended. */
export function duringReplacement(
  cluster: Cluster,
  operation: OperationRecord,
  name: NodeName,
  observed: ObservedState,
): OperationRecord | 'nothing' | 'in the way' {
  if (endsWithReplacement(cluster, operation, name, observed)) return operation.suspended ?? 'nothing'
  const { isSuspendable = false, allowsReplacement = false } = traitsOf(operation)
  return isSuspendable || allowsReplacement ? operation : 'in the way'
}

/**
 * Whether a new `member replace NAME` takes the place of this unfinished join, which cannot end without that member's
 * data. Either it is the new member itself, or the new one votes already, and the replacement updates the files.
 */
export function endsWithReplacement(
  cluster: Cluster,
  operation: OperationRecord,
  name: NodeName,
  observed: ObservedState,
): boolean {
  if (!membersWithoutData(cluster, observed).includes(name)) return false
  // A new member has no name, and needs no data, until its first start.
  if (operation.args['node'] === name) return Boolean(addedMember(cluster, operation, observed)?.name)
  return operation.name === 'member add' && hasJoined(cluster, operation, observed)
}
