import { authorityFor } from '../authorities.ts'
import type { Contents } from '../contents.ts'
import { addedByChain, chainProblems, rejectionsOf, type Rejection } from './verify-leaf.ts'

/**
 * The flaws that the members of a cluster accept, as they run with them: those of the trusted CAs, of their own
 * certificates, and of that of root, with which each health check logs in. Another client's certificate proves nothing.
 */
export function flawsInUse({ state, authorities, leaves }: Contents): Rejection[] {
  const proven = [...leaves.values()].filter(
    ({ kind, certificate }) => kind !== 'client' || certificate.name.cn === 'root',
  )
  const trusted =
    proven.length === 0 ? [] : authorities.filter(({ generation }) => state.ca.trusted.includes(generation))
  const all = [
    ...trusted.flatMap((ca) => [
      ...chainProblems([ca.certificate], []),
      ...addedByChain((path) => chainProblems(path, ['serverAuth']), ca),
    ]),
    ...proven.flatMap(({ certificate, ca: generation, kind }) => {
      const ca = authorityFor(authorities, generation, kind)
      if (ca === undefined) return []
      const above =
        kind === 'server' ? addedByChain((path) => rejectionsOf({ ...certificate, usages: [] }, path), ca) : []
      return [...rejectionsOf(certificate, [ca.certificate]), ...above]
    }),
  ]
  return all.filter(({ flaw }) => flaw !== undefined)
}
