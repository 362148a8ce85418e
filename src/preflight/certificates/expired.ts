import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { certificatesOnDisk } from '#observe/member-certificates.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { admit } from '../admit.ts'
import { statesIn, unfinishedOperation } from '../unfinished.ts'

interface Expired {
  host: NodeName
  use: 'server' | 'peer' | 'admin'
  notAfter: Date
}

/**
 * Refuses to start or restart members whose installed certificates have expired, as the run would wait until its
 * timeout.
 */
export function checkExpired(cluster: Cluster, observed: ObservedState, names: readonly NodeName[]): Problem[] {
  const expired = expiredOn(cluster, observed, names)
  if (expired.length === 0) return []
  const renewal = renewalLine(cluster, observed, names, unfinishedOperation(observed, undefined))
  const hosts = [...new Set(expired.map(({ host }) => host))]
  const uses = [...new Set(expired.map(({ use }) => use))]
  const first = new Date(Math.min(...expired.map(({ notAfter }) => notAfter.getTime())))
  // With a valid peer certificate, the member can still vote. That matters if getting a new certificate takes days.
  const canVote = !uses.includes('peer') && hosts.every((host) => reached(observed, host)?.process === undefined)
  const startUnchecked = suggest`exec --sudo --on ${hosts.join(',')} -- systemctl start --no-block ${cluster.service.name}`
  return refusalOn(hosts.join(', '), {
    code: 'certificate-expired',
    message: `certificates on the host have expired (${uses.join(', ')}), so the member cannot become healthy with them`,
    tried: "compare the certificates with the host's clock",
    answered: `the first one expired on ${first.toISOString()}`,
    next: [
      renewal === undefined
        ? `no renewal can run beside the unfinished operation; ${suggest`status`} shows how to finish or cancel it`
        : `renew them: ${renewal}`,
      ...(canVote ? [`or start the member without a check of its health: ${startUnchecked}`] : []),
    ],
  })
}

/** Reads the files and the clock of each host: a member that was away during a renewal has older ones than `pki/`. */
export function expiredOn(cluster: Cluster, observed: ObservedState, names: readonly NodeName[]): Expired[] {
  if (cluster.tls.mode === 'off') return []
  const layout = layoutOf(cluster)
  const needed = [
    { use: 'server', path: layout.serverCert } as const,
    ...(cluster.nodes.length > 1 ? [{ use: 'peer', path: layout.peerCert } as const] : []),
    ...(cluster.tls.mode === 'mutual' ? [{ use: 'admin', path: layout.adminCert } as const] : []),
  ]
  return names.flatMap((host) => {
    const hostState = reached(observed, host)
    // A member that another tool has set up (`found`) uses the certificate files of that tool.
    if (hostState === undefined || hostState.found !== undefined) return []
    return needed.flatMap(({ use, path }) => {
      const [{ notAfter } = {}] = certificatesOnDisk({ observed }, host, path)
      return notAfter !== undefined && notAfter.getTime() < hostState.clock.hostMs ? [{ host, use, notAfter }] : []
    })
  })
}

/**
 * The command that renews the expired certificates of these members. Outside an operation, it also starts them. Returns
 * undefined if the unfinished operation admits no renewal.
 */
export function renewalLine(
  cluster: Cluster,
  observed: ObservedState,
  names: readonly NodeName[],
  unfinished: OperationRecord | undefined,
): string | undefined {
  const stateOf = statesIn(cluster, observed)
  if (admit({ command: 'rotate-certs --if-expiring' }, unfinished, stateOf).does === 'refuse') return undefined
  if (unfinished !== undefined) return suggest`rotate-certs --if-expiring 30d`
  // A member without data would make a renewal of all members fail, and can be replaced only once the others run. If
  // there is one, advise a renewal of only these members, with `--on`.
  if (cluster.nodes.every(({ name }) => stateOf(name).kind !== 'without data')) return suggest`rotate-certs`
  return suggest`${cluster.tls.certificates === 'shared' ? 'up' : 'rotate-certs'} --on ${names.join(',')}`
}
