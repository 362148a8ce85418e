import type { Machine, Timeouts } from './model.ts'

/**
 * Hosts with their timeouts: the nodes of a cluster, or other machines such as those that receive client certificates.
 */
export interface Machines {
  nodes: readonly Machine[]
  timeouts: Timeouts
}

/** Returns the timeout of one command on a host. A node can have its own. */
export function commandTimeout(cluster: Machines): (host: string) => number {
  return (host) => timeoutsOf(cluster, host).commandMs
}

export function timeoutsOf(cluster: Machines, host: string): Timeouts {
  return cluster.nodes.find(({ name }) => name === host)?.timeouts ?? cluster.timeouts
}
