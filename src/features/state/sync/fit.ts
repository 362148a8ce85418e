import { refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { observeHosts } from '#observe/hosts.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { checkCrlMatch } from '#preflight/certificates/crl-match.ts'
import { checkPkiMatch } from '#preflight/certificates/pki-match.ts'
import { formerCluster } from '#preflight/members/former-members.ts'
import type { Session } from '#session/session.ts'

/** Returns the signs on the hosts that a `pki/` lacks their cluster, CA, certificates or revocations. */
export type CheckFit = (store: PkiStore | undefined) => Promise<Problem[]>

/** Returns a check of a `pki/` against the members. It reads the hosts only once, at its first call. */
export function fitWithMembers(session: Session): CheckFit {
  // Read the certificates in any case, as an old inventory may date from before TLS was enabled.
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

/**
 * Finds hosts whose cluster ID this `pki/` does not know. The certificates may still match after a restore or `down`,
 * but with the earlier cluster's ID every change would be refused.
 */
function checkClusterId(observed: ObservedState, store: PkiStore | undefined): Problem[] {
  const localClusterId = store?.records.formed?.clusterId
  if (store === undefined || localClusterId === undefined) return []
  // `formed` is the host's marker of the cluster that was bootstrapped on it.
  return reachedHosts(observed).flatMap(([host, { formed }]) => {
    if (formed === undefined || formed.clusterId === localClusterId || formerCluster(store, formed.clusterId)) return []
    return refusalOn(host, {
      code: 'other-cluster',
      message: 'this host belongs to another cluster',
      answered: `wanted: the copy with the cluster ID ${formed.clusterId}, not ${localClusterId}`,
    })
  })
}
