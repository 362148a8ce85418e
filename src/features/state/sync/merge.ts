import { mergePasswordHistories, passwordHistoryPath } from '#login/password-history.ts'
import { isSameCa, readCertificate, type Certificate } from '#pki/certificate.ts'
import { leafPath } from '#pki/files.ts'
import { isUsersClient } from '#pki/own-client.ts'
import { leafKey, stateText, type Authority, type IssuedLeaf, type Revocation, type State } from '#pki/state.ts'
import { indexOf, indexPath, withoutOldIndexes, type StateFiles } from '../files.ts'

/** The result of joining the branches of a `pki/` that two machines have changed independently. */
export interface Merged {
  files: StateFiles
  /** The revocations that only other branches have. They need a new revocation list, which the CA must sign. */
  revocations: Revocation[]
  /** The number of certificates that were added. */
  added: number
  /** The subjects of CAs that only other branches have. They are dropped with their certificates. */
  droppedCas: string[]
}

/**
 * Adds the certificates of other branches of `pki/` to the kept one. Otherwise a client with such a certificate could
 * not be revoked by its name, and a member with one would look as if this `pki/` were outdated.
 */
export function mergeBranches(kept: StateFiles, others: readonly StateFiles[]): Merged {
  const files = new Map(kept)
  const keptIndex = indexOf(kept)
  if (keptIndex === undefined) throw new Error('the kept branch has a pki/')
  let index = keptIndex
  const branches = others.flatMap((each) => {
    const branchIndex = indexOf(each)
    return branchIndex === undefined ? [] : [{ files: each, index: branchIndex }]
  })
  // Revocation lists are numbered by revision, and must rise above those of all branches.
  let revision = Math.max(index.revision, ...branches.map((each) => each.index.revision))
  const droppedCas = new Set<string>()
  for (const branch of branches) {
    // Each branch numbers its CAs itself, so map its numbers to those of the kept branch. A CA with `kinds` signs only
    // some kinds of certificates, and gets no entry.
    const generations = new Map<number, number>()
    for (const authority of branch.index.authorities) {
      const ca = caIn(branch.files, authority)
      const same = keptIndex.authorities.find((existing) => isSameCa(caIn(kept, existing), ca))
      if (same === undefined) droppedCas.add(ca.subject)
      else if (authority.kinds === undefined) generations.set(authority.generation, same.generation)
    }
    for (const leaf of branch.index.leaves) {
      const ca = generations.get(leaf.ca)
      if (ca === undefined || index.leaves.some(({ serial }) => serial === leaf.serial)) continue
      // The files of a certificate lie in the directory of its revision, so give each added one a new revision.
      const moved = { ...leaf, ca, revision: ++revision }
      for (const ending of ['.crt', '.key'])
        files.set(pathOf(moved, ending), branch.files.get(pathOf(leaf, ending)) ?? Buffer.alloc(0))
      index = withLeaf(index, moved, files)
    }
  }
  const etcdRevision = Math.max(
    ...[keptIndex, ...branches.map((each) => each.index)].map((each) => each.etcdRevision ?? 0),
  )
  index = { ...index, revision: revision + 1, ...(etcdRevision > 0 && { etcdRevision }) }
  files.set(indexPath(index.revision), Buffer.from(stateText(index)))
  const histories = [kept, ...others].flatMap((each) => each.get(passwordHistoryPath) ?? [])
  if (histories.length > 1) files.set(passwordHistoryPath, mergePasswordHistories(histories))
  const revoked = branches.flatMap((each) => each.index.revoked)
  const missingRevocations = revoked.filter(({ serial }) =>
    keptIndex.revoked.every((existing) => existing.serial !== serial),
  )
  return {
    files: withoutOldIndexes(files),
    revocations: [...new Map(missingRevocations.map((each) => [each.serial, each])).values()],
    added: index.leaves.length - keptIndex.leaves.length,
    droppedCas: [...droppedCas],
  }
}

/**
 * Adds a certificate to the index. The last one of a name is the one in use, so it is appended only if the name is new
 * or it is a client's newest. Members keep the certificates of the kept branch.
 */
function withLeaf(index: State, leaf: IssuedLeaf, files: StateFiles): State {
  const startOf = (each: IssuedLeaf): Date => readCertificate(String(files.get(pathOf(each, '.crt')))).notBefore
  const present = index.leaves.findLast((each) => leafKey(each) === leafKey(leaf))
  const isNewest = present === undefined || (isUsersClient(leaf) && startOf(leaf) >= startOf(present))
  return { ...index, leaves: isNewest ? [...index.leaves, leaf] : [leaf, ...index.leaves] }
}

function pathOf(leaf: IssuedLeaf, ending: string): string {
  return leafPath('pki', leaf).replace(/\.crt$/, ending)
}

function caIn(files: StateFiles, { revision, kinds }: Authority): Certificate {
  const folder = kinds === undefined ? '' : `${kinds.join('-')}-ca/`
  return readCertificate(String(files.get(`pki/${revision}/${folder}ca.crt`)))
}
