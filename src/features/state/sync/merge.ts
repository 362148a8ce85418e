import { mergePasswordHistories, passwordHistoryPath } from '#login/password-history.ts'
import { isSameCa, readCertificate, type Certificate } from '#pki/certificate.ts'
import { leafPath } from '#pki/files.ts'
import { leafKey, stateText, type Authority, type IssuedLeaf, type Revocation, type State } from '#pki/state.ts'
import { indexOf, indexPath, withoutOldIndexes, type Files } from '../files.ts'

export interface Merged {
  files: Files
  /** Those of the other branches that `files` lacks. They need a new revocation list, which the CA must sign. */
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
export function mergeBranches(kept: Files, others: readonly Files[]): Merged {
  const files = new Map(kept)
  const first = indexOf(kept)
  if (first === undefined) throw new Error('the kept branch has a pki/')
  let index = first
  const branches = others.flatMap((each) => {
    const its = indexOf(each)
    return its === undefined ? [] : [{ files: each, index: its }]
  })
  // Revocation lists are numbered by revision, and must rise above those of all branches.
  let revision = Math.max(index.revision, ...branches.map((each) => each.index.revision))
  const droppedCas = new Set<string>()
  for (const branch of branches) {
    const generations = new Map<number, number>()
    for (const authority of branch.index.authorities) {
      const ca = caIn(branch.files, authority)
      const same = first.authorities.find((own) => isSameCa(caIn(kept, own), ca))
      if (same === undefined) droppedCas.add(ca.subject)
      else if (authority.kinds === undefined) generations.set(authority.generation, same.generation)
    }
    for (const leaf of branch.index.leaves) {
      const ca = generations.get(leaf.ca)
      if (ca === undefined || index.leaves.some(({ serial }) => serial === leaf.serial)) continue
      const moved = { ...leaf, ca, revision: ++revision }
      for (const ending of ['.crt', '.key'])
        files.set(pathOf(moved, ending), branch.files.get(pathOf(leaf, ending)) ?? Buffer.alloc(0))
      index = withLeaf(index, moved, files)
    }
  }
  const etcdRevision = Math.max(...[first, ...branches.map((each) => each.index)].map((each) => each.etcdRevision ?? 0))
  index = { ...index, revision: revision + 1, ...(etcdRevision > 0 && { etcdRevision }) }
  files.set(indexPath(index.revision), Buffer.from(stateText(index)))
  const histories = [kept, ...others].flatMap((each) => each.get(passwordHistoryPath) ?? [])
  if (histories.length > 1) files.set(passwordHistoryPath, mergePasswordHistories(histories))
  const revoked = branches.flatMap((each) => each.index.revoked)
  const lacked = revoked.filter(({ serial }) => first.revoked.every((own) => own.serial !== serial))
  return {
    files: withoutOldIndexes(files),
    revocations: [...new Map(lacked.map((each) => [each.serial, each])).values()],
    added: index.leaves.length - first.leaves.length,
    droppedCas: [...droppedCas],
  }
}

/**
 * Adds a certificate to the index, in which the last one of a name is the one in use. Members keep the certificates of
 * the kept branch, and a client keeps its newest.
 */
function withLeaf(index: State, leaf: IssuedLeaf, files: Files): State {
  const startOf = (each: IssuedLeaf): Date => readCertificate(String(files.get(pathOf(each, '.crt')))).notBefore
  const present = index.leaves.findLast((each) => leafKey(each) === leafKey(leaf))
  const isNewest = present === undefined || (leaf.kind === 'client' && startOf(leaf) >= startOf(present))
  return { ...index, leaves: isNewest ? [...index.leaves, leaf] : [leaf, ...index.leaves] }
}

function pathOf(leaf: IssuedLeaf, ending: string): string {
  return leafPath('pki', leaf).replace(/\.crt$/, ending)
}

function caIn(files: Files, { revision, kinds }: Authority): Certificate {
  const folder = kinds === undefined ? '' : `${kinds.join('-')}-ca/`
  return readCertificate(String(files.get(`pki/${revision}/${folder}ca.crt`)))
}
