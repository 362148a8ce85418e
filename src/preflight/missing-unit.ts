import type { Headline } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { lacksAccount } from '#observe/lacks-account.ts'
import { hasLostData } from '#observe/member-state.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { missingDataError } from './data/missing.ts'

/** `restart` and `start` write no files, so they cannot start members whose unit or account is missing. */
export function missingUnits(
  cluster: Cluster,
  observed: ObservedState,
  selectedNodes?: ReadonlySet<NodeName>,
): Problem[] {
  const { service } = cluster
  const unloaded = reachedHosts(observed).filter(
    ([host, { unit }]) => !unit.loaded && selectedNodes?.has(host) !== false,
  )
  // `up` would refuse a member that has lost its data.
  const lost = unloaded.filter(([host]) => hasLostData(cluster, host, observed))
  const units = unloaded.filter((each) => !lost.includes(each))
  const masked = units.filter(([, { unit }]) => unit.isMasked === true).map(([host]) => host)
  const missing = units.map(([host]) => host).filter((host) => !masked.includes(host))
  const withoutAccount = reachedHosts(observed).flatMap(([host, hostState]) =>
    lacksAccount(hostState) && selectedNodes?.has(host) !== false && !hasLostData(cluster, host, observed) ? host : [],
  )
  return [
    ...problemOn(
      withoutAccount,
      { message: `the account ${service.user}:${service.group} does not exist` },
      'create it and start the member',
    ),
    ...lost.flatMap(([name, host]) => missingDataError(cluster, name, host, { observed })),
    ...problemOn(
      missing,
      { message: `etcd is not installed: there is no ${service.name}.service on the host` },
      'install and start it',
    ),
    ...problemOn(
      masked,
      { code: 'unit-masked', message: `${service.name}.service is masked, so that the member cannot start` },
      'remove the mask and start the member',
    ),
  ]
}

function problemOn(hosts: readonly NodeName[], headline: Headline, aim: string): Problem[] {
  if (hosts.length === 0) return []
  return refusalOn(hosts.join(', '), {
    ...headline,
    next: `${aim}: ${suggest`up --on ${hosts.join(',')}`}`,
  })
}
