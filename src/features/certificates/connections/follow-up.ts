import { listedRevocations } from '#desired/listed-revocations.ts'
import type { Cluster } from '#inventory/model.ts'
import { observeHosts } from '#observe/hosts.ts'
import { stopOrderOf } from '#observe/members.ts'
import { reachedHosts } from '#observe/state.ts'
import { canonicalSerial } from '#pki/certificate.ts'
import { isUsersClient } from '#pki/own-client.ts'
import { isAutomatic, revokedByUser } from '#pki/revocation/by-user.ts'
import type { PkiStore } from '#pki/store.ts'
import type { FollowUp } from '#session/stages/follow-up.ts'
import { acceptedSerials } from '#steps/revocation-record.ts'
import { hostsWithDueSerials, progressOn } from './progress.ts'
import { openConnections, memberSocketsProbe } from './sockets.ts'
import { restartReason } from './steps.ts'

/**
 * The part of `plan` and `up` that closes connections with revoked certificates, by restarting members: etcd checks a
 * certificate only when a connection opens. It covers `tls.revoked`, and what a `certs revoke` has left open.
 */
export const revokedConnections: FollowUp = {
  async plan(session, _, facts) {
    const { cluster, on: targets } = session
    const store = await session.state.openPki()
    if (store === undefined) return []
    const serials = [...revokedByUser(store), ...listedRevocations(cluster, store).map(({ serial }) => serial)]
    // These hosts will get a new revocation list, after which any connection that is open now needs a restart.
    const hostsWithOldList = reachedHosts(facts.observed).flatMap(([host, hostState]) =>
      acceptedSerials(cluster, hostState, serials).length > 0 ? host : [],
    )
    const replaced = listedButReplaced(cluster, store)
    if (hostsWithOldList.length + hostsWithDueSerials(cluster, facts.observed, replaced).length === 0) return []
    const observed = await observeHosts(session, [memberSocketsProbe])
    // Connections that could not be read count as open.
    const restarts = (host: string): boolean =>
      hostsWithOldList.includes(host)
        ? openConnections(observed, host)?.length !== 0
        : progressOn(cluster, observed, host, replaced) !== 'ended'
    // These changes only appear in the plan, so they need no script.
    const restart = { what: 'restart the member', why: restartReason, script: { text: '' }, timeoutMs: 0 }
    return reachedHosts(observed)
      .filter(([host]) => targets?.has(host) !== false && restarts(host))
      .toSorted(([, one], [, other]) => stopOrderOf(one) - stopOrderOf(other))
      .map(([host]) => [{ ...restart, host, takesDown: host, predict: (state: unknown) => state }])
  },
  async apply(session, options, observed) {
    const { cluster, state } = session
    const store = cluster.tls.mode === 'off' || cluster.tls.revoked === undefined ? undefined : await state.openPki()
    const serials = store === undefined ? [] : listedButReplaced(cluster, store)
    if (hostsWithDueSerials(cluster, observed, serials).length > 0)
      await (await import('./end.ts')).endConnections(session, options, observed, { serials })
  },
}

/**
 * Returns the serials in `tls.revoked` of host certificates that were already revoked automatically, when they were
 * replaced. Their connections may still be open, as an automatic revocation closes none.
 */
function listedButReplaced({ tls }: Cluster, store: PkiStore): string[] {
  const listed = new Set(tls.mode === 'off' ? [] : tls.revoked?.map(canonicalSerial))
  const ofHosts = new Set(store.issued.flatMap((leaf) => (isUsersClient(leaf) || leaf.adopted ? [] : leaf.serial)))
  return store.revoked.flatMap((each) =>
    listed.has(each.serial) && ofHosts.has(each.serial) && isAutomatic(each) ? each.serial : [],
  )
}
