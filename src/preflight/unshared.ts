import { socketAddressText } from '#base/place-text.ts'
import { suggest, suggestAsIs } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { sharedStatePath } from '#deployed/shared-state-path.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'

/** A change with an inventory that lacks `state` would make the shared state outdated for all other controllers. */
export function checkUnshared(cluster: Cluster, observed: ObservedState): Problem[] {
  const hosts = reachedHosts(observed)
  const holders = hosts.flatMap(([name, hostState]) => (hasSharedState(cluster, hostState) ? [name] : []))
  // A host that was down when the sharing ended still has its file.
  if (cluster.state !== undefined || holders.length <= hosts.length / 2) return []
  return refusalOn(holders.join(', '), {
    code: 'state-not-in-inventory',
    message: 'the cluster has shared state, but the inventory lacks the key state, so no change would be shared',
    tried: `look for ${sharedStatePath(cluster)}`,
    next: [
      `use an inventory with state, or fetch one in an empty directory: ${stateFetchCommand(cluster, holders[0])}`,
      `only to end the sharing for all administrators: ${suggest`exec --sudo -- rm -f ${sharedStatePath(cluster)}`}`,
    ],
  })
}

/** The `state fetch` command for a host. It runs without an inventory, so it needs the SSH user and the port too. */
export function stateFetchCommand({ nodes }: Cluster, holder: NodeName | undefined): string {
  const ssh = nodes.find(({ name }) => name === holder)?.ssh
  if (ssh === undefined) return suggestAsIs`state fetch ADDRESS`
  const address = ssh.port === 22 ? ssh.host : socketAddressText({ address: ssh.host, port: ssh.port })
  return suggestAsIs`state fetch ${`${ssh.user}@${address}`}`
}

/**
 * Whether the host has a shared state of the present cluster. The file outlives `down`, so it counts only if it is not
 * older than the bootstrap marker: a cluster with `state` stores it again after the bootstrap.
 */
function hasSharedState(cluster: Cluster, { files }: ReachedHost): boolean {
  const [state, marker] = [sharedStatePath(cluster), layoutOf(cluster).formed].map((path) => files.get(path))
  return state !== undefined && marker !== undefined && state.modifiedS >= marker.modifiedS
}
