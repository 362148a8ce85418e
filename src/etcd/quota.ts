/** etcd's default, also for the value 0. */
const defaultBytes = 2 * 2 ** 30

/** Reads `quota-backend-bytes` as etcd does: a negative value means no quota. Returns undefined for a non-number. */
export function quotaOf(setting: string | undefined): number | undefined {
  const set = Number(setting ?? 0)
  if (!Number.isFinite(set)) return undefined
  return set === 0 ? defaultBytes : set < 0 ? Infinity : set
}

/** Warn about the quota from this share on. */
export const nearlyFull = 0.8

/** So little of the quota is left that the alarm NOSPACE comes soon. */
export function isAtQuota(sizeBytes: number, quotaBytes: number): boolean {
  return quotaBytes - sizeBytes < notableBytes(quotaBytes)
}

/** The smallest amount of space that is worth acting on: a tenth of the quota, but at most 100 MiB. */
export function notableBytes(quotaBytes: number): number {
  return Math.min(100 * 2 ** 20, quotaBytes / 10)
}
