import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasCompleteData } from '#observe/data/member-data.ts'
import { memberOfNode } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { operationNodes } from '../typed-operation.ts'
import { unfinishedOperation } from '../unfinished.ts'

/** The stopped members of an unfinished operation. Unless etcd lists one as a voter, its data may be that of a removed member. */
export function possiblyRemovedMembers(cluster: Cluster, observed: ObservedState): NodeName[] {
  return operationNodes(unfinishedOperation(observed, undefined)).filter((name) => {
    if (memberOfNode(cluster, name, observed)?.isLearner === false) return false
    const hostState = reached(observed, name)
    return (
      hostState !== undefined && hostState.process === undefined && hasCompleteData(clusterOn(cluster, name), hostState)
    )
  })
}
