/** The speed of the slowest expected disk of a host, while other programs use it too. */
const bytesPerMs = 2000
const longestMs = 24 * 3_600_000

/** The milliseconds to add to a time limit for reading or writing this many bytes once. */
export function timeForSize(sizeBytes: number): number {
  return Math.min(longestMs, Math.ceil(sizeBytes / bytesPerMs))
}
