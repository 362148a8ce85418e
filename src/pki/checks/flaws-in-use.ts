import { authorityFor } from '../authorities.ts'
import type { Contents } from '../contents.ts'
import { rejectionsAddedByChain, chainProblems, rejectionsOf, type CertificateRejection } from './verify-leaf.ts'

/**
 * A flaw is a defect of a certificate that only some releases of etcd or some clients reject. Returns the flaws that
 * this cluster's members evidently accept, because they run with them. These are the flaws of the trusted CAs, of the
 * members' certificates, and of root's, with which each health check logs in. Another client's certificate proves
 * nothing.
 */
export function flawsInUse({ state, authorities, leaves }: Contents): CertificateRejection[] {
  const leavesInUse = [...leaves.values()].filter(
    ({ kind, certificate }) => kind !== 'client' || certificate.name.cn === 'root',
  )
  const trusted =
    leavesInUse.length === 0 ? [] : authorities.filter(({ generation }) => state.ca.trusted.includes(generation))
  const all = [
    ...trusted.flatMap((ca) => [
      ...chainProblems([ca.certificate], []),
      ...rejectionsAddedByChain((path) => chainProblems(path, ['serverAuth']), ca),
    ]),
    ...leavesInUse.flatMap(({ certificate, ca: generation, kind }) => {
      const ca = authorityFor(authorities, generation, kind)
      if (ca === undefined) return []
      const above =
        kind === 'server'
          ? rejectionsAddedByChain((path) => rejectionsOf({ ...certificate, usages: [] }, path), ca)
          : []
      return [...rejectionsOf(certificate, [ca.certificate]), ...above]
    }),
  ]
  return all.filter(({ flaw }) => flaw !== undefined)
}
