/** A restored cluster starts this far above every known revision, as clients may have seen later ones. */
export const leastRaise = 1_000_000_000

/** A host needs space for the snapshot, the restored database and the first files of the write-ahead log at once. */
export function kibToRestore(sizeBytes: number, copies = 2): number {
  return Math.ceil((copies * sizeBytes) / 1024) + 256 * 1024
}
