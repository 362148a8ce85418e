import { statSync, utimesSync } from 'node:fs'

// A snapshot does not contain the time at which it was taken, and the modification time of a copy is too new. So a
// saved file gets a mark: the fraction of a second in its modification time is derived from its checksum. If a copy has
// a new modification time, it lacks the mark, and its age is unknown.

interface Snapshot {
  file: string
  sha256: string
}

/** Some file systems refuse or round the time. The age of the snapshot is unknown then. */
export function markSavedTime({ file, sha256 }: Snapshot, timeMs: number): void {
  const seconds = Math.floor(timeMs / 1000) + markOf(sha256)
  try {
    utimesSync(file, seconds, seconds)
  } catch {}
}

/** Returns the time at which the cluster had this data, or undefined if that is unknown. */
export function savedTime({ file, sha256 }: Snapshot): string | undefined {
  const seconds = statSync(file).mtimeMs / 1000
  const isMarked = Math.abs((seconds % 1) - markOf(sha256)) < 3e-6
  return isMarked ? new Date(1000 * Math.floor(seconds)).toISOString() : undefined
}

/** Maps the checksum to a fraction from 0.01 to 0.99, so that a time in whole seconds never looks marked. */
function markOf(sha256: string): number {
  return 0.01 + (0.98 * Number.parseInt(sha256.slice(0, 8), 16)) / 2 ** 32
}
