import type { LogEvent, Recording } from '#features/diagnose/recording.ts'
import { recorded } from './recorded.ts'

// What the lab cannot provoke, or only in hours, is added to the recording of an idle cluster.

export type Line = [node: number, atS: number, kind: LogEvent['kind'], more?: Partial<LogEvent>]

export async function withLog(lines: readonly Line[]): Promise<Recording> {
  const recording = await recorded('idle')
  recording.sinceMs = recording.untilMs - 3_600_000
  for (const [index, host] of recording.hosts.entries()) {
    const hostLines = lines.filter(([node]) => node === index + 1).toSorted((a, b) => a[1] - b[1])
    host.completeFromMs = recording.sinceMs
    host.events = hostLines.map(([, atS, kind, more]) => ({
      kind,
      atMs: recording.sinceMs + 1000 * atS,
      count: 1,
      ...more,
    }))
  }
  return recording
}

export const everywhere = (atS: number, kind: LogEvent['kind'], more: Partial<LogEvent>): Line[] =>
  [1, 2, 3].map((node) => [node, atS, kind, more])
