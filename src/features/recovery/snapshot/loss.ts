import { countText } from '#ui/units.ts'

interface Data {
  revision: number | undefined
  keys?: number | null | undefined
}

export interface Loss {
  restored: Data & { time: string | undefined; kind: 'file' | 'backup' }
  present: Data
  /** Undefined if the keys were not compared. */
  changes?: { lost: number; reverted: number; returning: number } | undefined
  now: Date
}

/** Describes what a restore over an existing cluster loses, in time, revisions and keys. */
export function lossText({ restored, present, changes, now }: Loss): string {
  const time = restored.time === undefined ? undefined : timeText(restored.time, now)
  // A file that was copied is newer than its data.
  const since =
    time === undefined ? 'the snapshot' : restored.kind === 'file' ? `the snapshot, whose file is from ${time},` : time
  const from = present.revision === undefined ? 'an unknown revision, as no member reports it,' : dataText(present)
  const keys =
    changes === undefined
      ? 'the keys were not compared'
      : `keys that are lost: ${changes.lost}, that get an older value: ${changes.reverted}, that come back: ${changes.returning}`
  const isSame = changes !== undefined && changes.lost + changes.reverted + changes.returning === 0
  const data = `the data goes from ${from} to ${dataText(restored)}`
  // The comparison covers only keys and values.
  return isSame
    ? `all keys keep their values, but any changes to leases since ${since} will be lost: ${data}`
    : `all writes since ${since} will be lost: ${data}; ${keys}`
}

function dataText({ revision, keys }: Data): string {
  return `revision ${revision ?? 'unknown'}${typeof keys === 'number' ? ` with ${countText(keys, 'key')}` : ''}`
}

function timeText(time: string, now: Date): string {
  const minutes = Math.round((now.getTime() - Date.parse(time)) / 60_000)
  const short = time.replace(/\.\d+Z$/, 'Z')
  if (!(minutes >= 0)) return short
  if (minutes === 0) return `${short} (less than a minute ago)`
  const [hours, days] = [Math.round(minutes / 60), Math.round(minutes / 1440)]
  const age = hours < 2 ? countText(minutes, 'minute') : days < 2 ? countText(hours, 'hour') : countText(days, 'day')
  return `${short} (${age} ago)`
}
