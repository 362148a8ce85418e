import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import type { CertificateRejection } from '#pki/checks/verify-leaf.ts'

/**
 * Warns of flawed certificates. It does not refuse, because the members accept them, and etcd-deploy can replace them
 * only once it manages the cluster.
 */
export function flawProblems(flaws: readonly CertificateRejection[]): Problem[] {
  if (flaws.length === 0) return []
  const error = new DeployError({
    message: 'a newer release of etcd, or a client, may reject the certificates of this cluster',
    next: [
      ...new Set(flaws.map(({ reason }) => reason.replace(/^it /, 'a certificate '))),
      `before an upgrade, replace them with ${suggest`rotate-certs`}, or their CA with ${suggest`rotate-certs --ca`}`,
    ],
  })
  return [{ error, warning: true }]
}
