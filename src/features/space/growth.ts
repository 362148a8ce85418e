import { clockToleranceMs, type BackupJson } from '#features/past/api.ts'
import type { MemberDatabase } from './databases.ts'

const dayMs = 86_400_000

/** The growth of the database in bytes, from the backups of the last two weeks. Null if they span less than an hour. */
export function growthPerDay(
  backups: readonly Pick<BackupJson, 'host' | 'time' | 'sizeBytes'>[],
  nowMs: number,
): number | null {
  const recent = backups
    .map((backup) => ({ ...backup, atMs: Date.parse(backup.time) }))
    .filter(({ atMs, sizeBytes }) => nowMs - atMs <= 14 * dayMs && atMs <= nowMs + clockToleranceMs && sizeBytes > 0)
    .toSorted((a, b) => a.atMs - b.atMs)
  // Compare only backups of one host: the members' files differ in size, and each host usually saves the same member.
  const spans = [...Map.groupBy(recent, ({ host }) => host).values()].map((ofHost) => {
    const span = { bytes: 0, ms: 0 }
    for (const [index, { sizeBytes, atMs }] of ofHost.entries()) {
      const before = ofHost[index - 1]
      // Skip an interval in which the file has shrunk, because a defragmentation hides the growth.
      if (before === undefined || sizeBytes < 0.95 * before.sizeBytes) continue
      span.bytes += sizeBytes - before.sizeBytes
      span.ms += atMs - before.atMs
    }
    return span
  })
  const [longest] = spans.toSorted((a, b) => b.ms - a.ms)
  if (longest === undefined || longest.ms < dayMs / 24) return null
  return Math.max(0, Math.round((longest.bytes / longest.ms) * dayMs))
}

/** The day on which the quota is reached. Null if that is unknown, or more than ten years away. */
export function dayWhenFull(
  { sizeBytes, inUseBytes = sizeBytes, quotaBytes }: MemberDatabase,
  perDay: number | null,
  nowMs: number,
): string | null {
  // etcd fills the free space of its file before the file grows.
  const days = sizeBytes >= quotaBytes ? 0 : (quotaBytes - inUseBytes) / (perDay ?? 0)
  return days <= 3650 ? new Date(nowMs + days * dayMs).toISOString().slice(0, 10) : null
}
