import { refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { observeHosts } from '#observe/hosts.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { checkCrlMatch } from '#preflight/certificates/crl-match.ts'
import { checkPkiMatch } from '#preflight/certificates/pki-match.ts'
import { endedCluster } from '#preflight/members/ended.ts'
import type { Session } from '#session/session.ts'

/** Returns the signs on the hosts that a `pki/` lacks their cluster, CA, certificates or revocations. */
export type CheckFit = (store: PkiStore | undefined) => Promise<Problem[]>

/** The hosts are read only once, and only if a branch is checked. */
export function fitWithMembers(session: Session): CheckFit {
  // An old inventory may be from before TLS.
  const cluster = { ...session.cluster, tls: { ...session.cluster.tls, mode: 'mutual' as const } }
  let reading: Promise<ObservedState> | undefined
  return async (store) => {
    const observed = await (reading ??= observeHosts({ ...session, cluster }))
    if (reachedHosts(observed).length === 0)
      throw refusedError({
        message: 'no host could be read, so pki/ was not compared with the members',
        next: `to find the cause: ${suggest`status`}`,
      })
    return [
      ...checkClusterId(observed, store),
      ...checkPkiMatch(cluster, observed, store),
      ...(await checkCrlMatch(cluster, observed, store)),
    ]
  }
}

/** Certificates outlive a restore or `down`, but every change is refused if `pki/` has the ID of the earlier cluster. */
function checkClusterId(observed: ObservedState, store: PkiStore | undefined): Problem[] {
  const own = store?.records.formed?.clusterId
  if (store === undefined || own === undefined) return []
  return reachedHosts(observed).flatMap(([host, { formed }]) => {
    if (formed === undefined || formed.clusterId === own || endedCluster(store, formed.clusterId)) return []
    return refusalOn(host, {
      code: 'other-cluster',
      message: 'this host belongs to another cluster',
      answered: `wanted: the copy with the cluster ID ${formed.clusterId}, not ${own}`,
    })
  })
}
