import { reachedHosts, type ObservedState } from './state.ts'

/** The time on the slowest host. Certificates are valid from this time, so that every host accepts them at once. */
export function slowestClockMs(observed: ObservedState, controllerMs: number): number {
  return controllerMs + Math.min(0, ...offsetsOf(observed).map(({ least }) => least))
}

/** By how many milliseconds the clock of each host is ahead of the controller's, at least and at most. */
export function offsetsOf(observed: ObservedState): Offset[] {
  return reachedHosts(observed)
    .filter(([, hostState]) => Number.isFinite(hostState.clock.hostMs))
    .map(([name, { clock }]) => ({ name, least: clock.hostMs - clock.latestMs, most: clock.hostMs - clock.earliestMs }))
}

export interface Offset {
  name: string
  least: number
  most: number
}

/** Rounded, so that a second reading gives the same text. */
export function roundedDurationText(durationMs: number): string {
  const seconds = durationMs / 1000
  if (seconds < 120) return `${seconds < 10 ? seconds.toFixed(1) : Math.floor(seconds)} s`
  const minutes = Math.floor(seconds / 60)
  if (minutes < 120) return `${minutes} min`
  return minutes < 3 * 1440 ? `${Math.floor(minutes / 60)} h ${minutes % 60} min` : `${Math.round(minutes / 1440)} days`
}
