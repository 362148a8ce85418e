import type { Cluster } from '#inventory/model.ts'
import { isHealthy } from './members.ts'
import { reached, type ObservedState } from './state.ts'

/** Whether every node has a healthy member. If so, refusing a command cannot block a repair. */
export function areAllHealthy({ nodes }: Pick<Cluster, 'nodes'>, observed: ObservedState): boolean {
  return nodes.every(({ name }) => isHealthy(reached(observed, name)))
}
