import { placeText } from '#base/place-text.ts'
import { suggest, suggestAsIs } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { sharedStatePath } from '#deployed/shared-state-path.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'

/** A change with an inventory that lacks `state` would make the shared state outdated for all other controllers. */
export function checkUnshared(cluster: Cluster, observed: ObservedState): Problem[] {
  const hosts = reachedHosts(observed)
  const holders = hosts.flatMap(([name, on]) => (hasSharedState(cluster, on) ? [name] : []))
  // A host that was down when the sharing ended still has its file.
  if (cluster.state !== undefined || holders.length <= hosts.length / 2) return []
  return refusalOn(holders.join(', '), {
    code: 'state-not-in-inventory',
    message: 'the cluster has shared state, but the inventory lacks the key state, so no change would be shared',
    tried: `look for ${sharedStatePath(cluster)}`,
    next: [
      `use an inventory with state, or fetch one in an empty directory: ${fetchLine(cluster, holders[0])}`,
      `only to end the sharing for all administrators: ${suggest`exec --sudo -- rm -f ${sharedStatePath(cluster)}`}`,
    ],
  })
}

/** The file outlives `down`. A cluster with `state` stores it again after each host has recorded the bootstrap. */
/** The command runs without an inventory, so it needs the user and the port too. */
export function fetchLine({ nodes }: Cluster, holder: NodeName | undefined): string {
  const ssh = nodes.find(({ name }) => name === holder)?.ssh
  if (ssh === undefined) return suggestAsIs`state fetch ADDRESS`
  const place = ssh.port === 22 ? ssh.host : placeText({ address: ssh.host, port: ssh.port })
  return suggestAsIs`state fetch ${`${ssh.user}@${place}`}`
}

function hasSharedState(cluster: Cluster, { files }: ReachedHost): boolean {
  const [state, formed] = [sharedStatePath(cluster), layoutOf(cluster).formed].map((path) => files.get(path))
  return state !== undefined && formed !== undefined && state.modifiedS >= formed.modifiedS
}
