import { join } from 'node:path'

import { conclude } from '#features/diagnose/conclude.ts'
import { readRecording } from '#features/diagnose/recording-file.ts'
import type { Recording } from '#features/diagnose/recording.ts'

export function recordingFile(name: string): string {
  return join(import.meta.dirname, '../../../incidents/recordings', `${name}.recording`)
}

export function recorded(name: string): Promise<Recording> {
  return readRecording(recordingFile(name))
}

/** Each finding as its code and its hosts. */
export function findingsIn(recording: Recording): string[] {
  return conclude(recording).findings.map(({ code, hosts }) => [code, ...hosts].join(' '))
}
