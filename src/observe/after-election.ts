import { setTimeout as sleep } from 'node:timers/promises'

import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster } from '#inventory/model.ts'
import { observeHosts, type ObserveContext } from './hosts.ts'
import { memberHost, voters } from './members.ts'
import type { ObservedState } from './state.ts'

/**
 * Reads like `observeHosts`, for checks that may refuse: if the leader has just failed, it waits until the other
 * members have elected a new one.
 */
export async function observeAfterElection(context: ObserveContext): Promise<ObservedState> {
  // Read up to three more times, a second apart. That is etcd's default election timeout.
  for (let readingsLeft = 3; ; readingsLeft -= 1) {
    const observed = await observeHosts(context)
    if (readingsLeft === 0 || !mayBeElecting(context.cluster, observed)) return observed
    await sleep(1000, undefined, { signal: context.signal })
  }
}

/** Whether an election may be in progress: enough voters run for a quorum, but too few are healthy. */
export function mayBeElecting(cluster: Cluster, observed: ObservedState): boolean {
  const all = voters(cluster, observed)
  const healthy = all.filter(({ health }) => health === 'healthy')
  const running = all.filter(({ name }) => {
    const host = memberHost(cluster, name, observed)
    return host?.process !== undefined && host.unit.active === 'active'
  })
  const needed = quorumOf(all.length)
  return healthy.length < needed && running.length >= needed
}
