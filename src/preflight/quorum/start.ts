import { suggest } from '#base/suggest.ts'
import { refusal, type Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { memberHost, memberList, voters } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { operationNodes } from '../typed-operation.ts'
import { unfinishedOperation } from '../unfinished.ts'

/** Refuses a start if too few members would run for a quorum, as they would only wait for the others. */
export function checkStartQuorum(cluster: Cluster, observed: ObservedState, targets: ReadonlySet<NodeName>): Problem[] {
  const all = voters(cluster, observed)
  const running = all.filter(({ name, health }) => health === 'healthy' || runs(name))
  const started = all.filter(({ name }) => !running.some((each) => each.name === name) && willBeStarted(name))
  // Count one voter less if a node may have no vote.
  const needed = quorumOf(all.length - Number(all.some(({ name }) => mayLackVote(name, observed))))
  if (running.length + started.length >= needed) return []
  const absent = cluster.nodes.filter(({ name }) => reached(observed, name) === undefined).map(({ name }) => name)
  const others = absent.length === 0 ? '' : `; ${absent.join(', ')} cannot be reached`
  return refusal({
    code: 'too-few-to-start',
    message: 'too few members would run for a quorum: they would wait for the others',
    tried: `start ${[...targets].join(', ')}`,
    answered: `${running.length + started.length} of ${all.length} voters would run, but the quorum is ${needed}${others}`,
    next: [
      `run at least ${needed} members together: ${suggest`start`}, or --on with more nodes`,
      ...(absent.length === 0 ? [] : ['repair the hosts that cannot be reached']),
      ...(absent.length === 0 || started.length === 0
        ? []
        : [
            `or, if the members on those hosts are healthy: ${suggest`exec --sudo --on ${started.map(({ name }) => name).join(',')} -- systemctl start --no-block ${cluster.service.name}`}`,
          ]),
    ],
  })

  function runs(name: string): boolean {
    const hostState = memberHost(cluster, name, observed)
    // A member that is `apart` runs as a separate cluster, and adds no vote.
    return hostState?.process !== undefined && hostState.apart === undefined
  }

  function willBeStarted(name: string): boolean {
    return targets.has(name) && memberHost(cluster, name, observed) !== undefined
  }
}

/**
 * Without a member list, every node counts as a voter. But a node that an unfinished operation adds, removes or
 * replaces may have no vote.
 */
function mayLackVote(name: NodeName, observed: ObservedState): boolean {
  return memberList(observed) === undefined && operationNodes(unfinishedOperation(observed, undefined)).includes(name)
}
