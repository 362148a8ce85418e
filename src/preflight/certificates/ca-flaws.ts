import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import type { Rejection } from '#pki/checks/verify-leaf.ts'

/** Only warns, because the members run with these certificates, and their replacement needs a managed cluster. */
export function flawProblems(flaws: readonly Rejection[]): Problem[] {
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
