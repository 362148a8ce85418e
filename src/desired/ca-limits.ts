import { DeployError, exitCode, combineErrors, type ExitCode } from '#base/errors.ts'
import type { Cluster } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { Certificate } from '#pki/certificate.ts'
import { chainProblems, forbiddenBy, untolerated, type CertificateRejection } from '#pki/checks/verify-leaf.ts'
import { usagesOf, type LeafKind } from '#pki/leaf.ts'
import { sansOf } from '#pki/sans.ts'
import { leafRequests, neededNames, type NamedRequest } from './certificate-requests.ts'

/** Returns the CA that signs a kind of certificate. */
export type CaOf = (kind: LeafKind) => Certificate

/** A CA may have name constraints. Removes the optional names (`spare`) that they forbid from the request. */
export function allowedRequest(request: NamedRequest, ca: Certificate): NamedRequest {
  const { spare = [] } = request
  if (spare.length === 0) return request
  const forbidden = new Set(forbiddenBy(ca, request).flatMap((each) => each.forbidden ?? []))
  const isKept = (name: string): boolean => !forbidden.has(name) || !spare.includes(name)
  return { ...request, dnsNames: request.dnsNames.filter(isKept), ipAddresses: request.ipAddresses.filter(isKept) }
}

/** Refuses a new CA that does not allow the names and addresses that members need, before the rotation begins. */
export function refuseForbiddingCa(cluster: Cluster, observed: ObservedState, caOf: CaOf): void {
  const requests = leafRequests(cluster, new Map(reachedHosts(observed)))
  refuseForbidden(
    requests.map((request) => allowedRequest(request, caOf(request.kind))),
    caOf,
  )
}

/** Refuses certificates that members would reject, before any is issued. */
export function refuseForbidden(requests: readonly NamedRequest[], caOf: CaOf): void {
  const reasons = requests.flatMap(({ name, ...request }) =>
    forbiddenBy(caOf(request.kind), request).map(({ reason }) => ({ name, reason })),
  )
  const distinctReasons = [...new Map(reasons.map((each) => [`${each.name} ${each.reason}`, each])).values()]
  if (distinctReasons.length === 0) return
  const errors = distinctReasons.map(({ name, reason }) =>
    caRefusal(`no valid certificate can be issued for ${name}: ${reason}`),
  )
  throw combineErrors(errors, `${errors.length} certificates cannot be issued; nothing was changed`)
}

/**
 * Refuses a CA that cannot sign certificates for this cluster, as far as the inventory shows. `inUse` lists the flaws
 * of the CAs that the members already work with. The same flaw in this CA is no reason to refuse it.
 */
export function refuseUnfitCa(cluster: Cluster, ca: Certificate, inUse: readonly CertificateRejection[] = []): void {
  const rejections = [
    ...untolerated(chainProblems([ca], usagesOf('server')), (flaw) => inUse.some((each) => each.flaw === flaw)),
    ...forbiddenBy(ca, sansOf(cluster.nodes.flatMap((node) => neededNames(cluster, node, { addresses: [] })))),
  ]
  if (rejections.length > 0)
    throw combineErrors(
      rejections.map(({ reason }) => caRefusal(reason, exitCode.usage)),
      'this CA cannot issue the certificates of this cluster',
    )
}

/** Returns the usual names that certificates of this CA cannot contain. */
export function namesLeftOut({ nodes }: Pick<Cluster, 'nodes'>, ca: Certificate): string[] {
  const usual = sansOf([...nodes.map(({ name }) => name), 'localhost', '127.0.0.1', '::1'])
  return forbiddenBy(ca, usual).flatMap(({ forbidden = [] }) => forbidden)
}

function caRefusal(message: string, exit: ExitCode = exitCode.refused): DeployError {
  return new DeployError({
    code: 'ca-unfit',
    message,
    next: [
      'use a CA that allows it, best one that is only for etcd',
      'or let etcd-deploy create a CA: up does so for a new cluster, rotate-certs --ca for a running one',
    ],
    exitCode: exit,
  })
}
