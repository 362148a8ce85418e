import {
  digestOf,
  digestsOf,
  indexOf,
  indexPath,
  isIndex,
  newestRevision,
  revisionIn,
  withoutOldIndexes,
  type Digests,
  type Files,
} from '../files.ts'

export interface Sides {
  local: Files
  /** The files when the controller last fetched or stored. Undefined if it never has. */
  base: Digests | undefined
  remote: Files
  /** The local changes are those of a killed run, and have reached no host and no client. */
  isAbandoned: boolean
}

/** `dropsLocal`: local changes are not among the files. */
export type Reconciled = { files: Files; dropsLocal: boolean } | 'fork'

/** Combines a newer state with local changes that are not stored. Only one side may have added revisions to `pki/`. */
export function reconcile({ local, base, remote, isAbandoned }: Sides): Reconciled {
  const [ours, theirs] = [digestsOf(local), digestsOf(remote)]
  if (revisionOf(ours) === 0) return { files: remote, dropsLocal: false }
  if (base === undefined) {
    if (contains(remote, local)) return result(remote)
    return contains(local, remote) ? result(withoutOldIndexes(new Map([...published(remote), ...local]))) : 'fork'
  }
  if (revisionOf(ours) < revisionOf(base)) return result(remote)
  if (indexDigest(ours) !== indexDigest(base) && indexDigest(ours) !== indexDigest(theirs)) {
    if (isAbandoned && lackedRevocations(remote, local).length === 0) return result(remote)
    if (indexDigest(theirs) !== indexDigest(base)) return 'fork'
  }
  const paths = [...new Set([...local.keys(), ...remote.keys()])]
  const merged = paths.flatMap((path): [string, Buffer][] => {
    const isLost = !local.has(path) && revisionIn(path) !== undefined
    const bytes = (theirs[path] === base[path] && !isLost ? local : remote).get(path)
    return bytes === undefined ? [] : [[path, bytes]]
  })
  return result(withoutOldIndexes(new Map(merged)))

  function result(files: Files): Reconciled {
    const isDropped = ([path, bytes]: [string, Buffer]): boolean =>
      digestOf(bytes) !== base?.[path] && files.get(path)?.equals(bytes) !== true
    return { files, dropsLocal: [...local].some(isDropped) }
  }
}

/**
 * Returns true if the controller has lost files of the base state, or if an older copy of `pki/` has replaced them. The
 * local files must then never be stored.
 */
export function isBehind(local: Files, base: Digests): boolean {
  if (newestRevision(local.keys()) < revisionOf(base)) return true
  return Object.keys(base).some((path) => revisionIn(path) !== undefined && !isIndex(path) && !local.has(path))
}

function lackedRevocations(files: Files, other: Files): string[] {
  const known = new Set(indexOf(files)?.revoked.map(({ serial }) => serial))
  return (indexOf(other)?.revoked ?? []).flatMap(({ serial }) => (known.has(serial) ? [] : [serial]))
}

/** Whether `older` is an earlier revision of the same `pki/`, such as a copy from before the state was shared. */
function contains(newer: Files, older: Files): boolean {
  const [index, its] = [indexOf(newer), indexOf(older)]
  if (index === undefined || its === undefined || index.revision < its.revision) return false
  if (index.revision === its.revision) return indexDigest(digestsOf(newer)) === indexDigest(digestsOf(older))
  const clusters = [index.formed, ...index.closed].map((each) => each?.clusterId)
  // The key of a CA changes if it gets a passphrase.
  const isKept = ([path, bytes]: [string, Buffer]): boolean =>
    isIndex(path) || path.endsWith('/ca.key') || newer.get(path)?.equals(bytes) === true
  return (its.formed === undefined || clusters.includes(its.formed.clusterId)) && published(older).every(isKept)
}

function published(files: Files): [string, Buffer][] {
  return [...files].filter(([path]) => revisionIn(path) !== undefined)
}

function revisionOf(digests: Digests): number {
  return newestRevision(Object.keys(digests))
}

function indexDigest(digests: Digests): string | undefined {
  return digests[indexPath(revisionOf(digests))]
}
