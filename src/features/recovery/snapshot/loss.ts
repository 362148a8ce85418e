import { countText, ageText } from '#ui/units.ts'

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

/** Describes what a restore over an existing cluster loses: in time, and then in revisions and keys. */
export function lossLines({ restored, present, changes, now }: Loss): [string, ...string[]] {
  const time = restored.time === undefined ? undefined : timeText(restored.time, now)
  // The time of a file may be that of a later copy, so it is not given as the time of the data.
  const since = restored.kind === 'file' ? 'the snapshot' : (time ?? 'the snapshot')
  const fileTime = restored.kind === 'file' && time !== undefined ? `; its file is from ${time}` : ''
  const from = present.revision === undefined ? 'an unknown revision, as no member reports it,' : dataText(present)
  const data = `the data goes from ${from} to ${dataText(restored)}`
  // The comparison covers only keys and values.
  if (changes !== undefined && changes.lost + changes.reverted + changes.returning === 0)
    return [`all keys keep their values, but any changes to leases since ${since} will be lost${fileTime}`, data]
  const keys =
    changes === undefined
      ? 'the keys were not compared'
      : `keys that are lost: ${changes.lost}, that get an older value: ${changes.reverted}, that come back: ${changes.returning}`
  return [`all writes since ${since} will be lost${fileTime}`, data, keys]
}

function dataText({ revision, keys }: Data): string {
  return `revision ${revision ?? 'unknown'}${typeof keys === 'number' ? ` with ${countText(keys, 'key')}` : ''}`
}

function timeText(time: string, now: Date): string {
  const ageS = (now.getTime() - Date.parse(time)) / 1000
  const short = time.replace(/\.\d+Z$/, 'Z')
  // A time in the future, beyond a small difference of clocks, has no age.
  return ageS > -30 ? `${short} (${ageS < 60 ? 'less than a minute' : ageText(ageS)} ago)` : short
}
