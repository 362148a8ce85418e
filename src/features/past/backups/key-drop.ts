import type { BackupJson } from './backup-model.ts'

/**
 * Marks the last backup before each large drop of keys, as job/retention.sh does. This also finds drops between the
 * backups of different hosts, and in those of earlier releases. `backups`: of one cluster, the newest first.
 */
export function withDrops(backups: readonly BackupJson[]): BackupJson[] {
  let next: { keys: number; time: string } | undefined
  return backups.map((backup) => {
    const { keys, time, suspect, drop } = backup
    if (keys === null || suspect !== null) return backup
    const later = next
    next = { keys, time }
    return drop === null && later !== undefined && isDrop(keys, later.keys)
      ? { ...backup, drop: { ...later, keptUntil: null } }
      : backup
  })
}

/** A drop is the loss of all keys, or of a quarter of them and at least ten. */
function isDrop(before: number, after: number): boolean {
  const lost = before - after
  return lost > 0 && 4 * lost >= before && (lost >= 10 || after === 0)
}
