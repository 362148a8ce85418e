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
  type StateFiles,
} from '../files.ts'

export interface ReconcileInput {
  local: StateFiles
  /** The checksums of the files when this controller last fetched or stored the state. Undefined if it never has. */
  base: Digests | undefined
  remote: StateFiles
  /** The local changes are those of a killed run, and have reached no host and no client. */
  isAbandoned: boolean
}

/** `dropsLocal` is true if `files` lacks some of the local changes. */
export type Reconciled = { files: StateFiles; dropsLocal: boolean } | 'fork'

/**
 * Administrators share `pki/` and the inventory through a copy on the hosts, the state. This merges a newer state
 * (`remote`) with local changes that are not stored yet, three-way. Each change of `pki/` adds a numbered directory, a
 * revision, whose index file lists all certificates. If both sides have added revisions, that is a fork, which the user
 * must resolve.
 */
export function reconcile({ local, base, remote, isAbandoned }: ReconcileInput): Reconciled {
  const localDigests = digestsOf(local)
  const remoteDigests = digestsOf(remote)
  // There is no local `pki/`.
  if (revisionOf(localDigests) === 0) return { files: remote, dropsLocal: false }
  // Without a common base, one side must be a later revision of the other, and that side wins.
  if (base === undefined) {
    if (contains(remote, local)) return result(remote)
    return contains(local, remote) ? result(withoutOldIndexes(new Map([...revisionFiles(remote), ...local]))) : 'fork'
  }
  // An older copy has replaced the local `pki/`.
  if (revisionOf(localDigests) < revisionOf(base)) return result(remote)
  // The local side has revisions of its own. Those of a killed run may be dropped, unless they revoke a certificate.
  if (indexDigest(localDigests) !== indexDigest(base) && indexDigest(localDigests) !== indexDigest(remoteDigests)) {
    if (isAbandoned && revocationsMissingFrom(remote, local).length === 0) return result(remote)
    if (indexDigest(remoteDigests) !== indexDigest(base)) return 'fork'
  }
  // Take the remote file if it has changed, and otherwise the local one. The files of a revision are never deleted on
  // purpose, so a missing one is restored.
  const paths = [...new Set([...local.keys(), ...remote.keys()])]
  const merged = paths.flatMap((path): [string, Buffer][] => {
    const isLost = !local.has(path) && revisionIn(path) !== undefined
    const bytes = (remoteDigests[path] === base[path] && !isLost ? local : remote).get(path)
    return bytes === undefined ? [] : [[path, bytes]]
  })
  return result(withoutOldIndexes(new Map(merged)))

  function result(files: StateFiles): Reconciled {
    const isDropped = ([path, bytes]: [string, Buffer]): boolean =>
      digestOf(bytes) !== base?.[path] && files.get(path)?.equals(bytes) !== true
    return { files, dropsLocal: [...local].some(isDropped) }
  }
}

/**
 * Returns true if the controller has lost files of the base state, or if an older copy of `pki/` has replaced them. The
 * local files must then never be stored on the hosts.
 */
export function isBehind(local: StateFiles, base: Digests): boolean {
  if (newestRevision(local.keys()) < revisionOf(base)) return true
  return Object.keys(base).some((path) => revisionIn(path) !== undefined && !isIndex(path) && !local.has(path))
}

function revocationsMissingFrom(files: StateFiles, other: StateFiles): string[] {
  const known = new Set(indexOf(files)?.revoked.map(({ serial }) => serial))
  return (indexOf(other)?.revoked ?? []).flatMap(({ serial }) => (known.has(serial) ? [] : [serial]))
}

/** Whether `older` is an earlier revision of the same `pki/`, such as a copy from before the state was shared. */
function contains(newer: StateFiles, older: StateFiles): boolean {
  const index = indexOf(newer)
  const olderIndex = indexOf(older)
  if (index === undefined || olderIndex === undefined || index.revision < olderIndex.revision) return false
  if (index.revision === olderIndex.revision) return indexDigest(digestsOf(newer)) === indexDigest(digestsOf(older))
  // The IDs of the present etcd cluster (`formed`) and of its predecessors (`closed`).
  const clusters = [index.formed, ...index.closed].map((each) => each?.clusterId)
  // Do not compare a CA's key, whose file changes when it gets a passphrase.
  const isKept = ([path, bytes]: [string, Buffer]): boolean =>
    isIndex(path) || path.endsWith('/ca.key') || newer.get(path)?.equals(bytes) === true
  return (
    (olderIndex.formed === undefined || clusters.includes(olderIndex.formed.clusterId)) &&
    revisionFiles(older).every(isKept)
  )
}

function revisionFiles(files: StateFiles): [string, Buffer][] {
  return [...files].filter(([path]) => revisionIn(path) !== undefined)
}

function revisionOf(digests: Digests): number {
  return newestRevision(Object.keys(digests))
}

function indexDigest(digests: Digests): string | undefined {
  return digests[indexPath(revisionOf(digests))]
}
