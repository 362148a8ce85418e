import type { RunEvent } from '#engine/events.ts'

/** The moments of an operation at which earlier runs were killed. */
export interface Hit {
  moments: string[]
  /** Changes with the same name differ if their reasons do. */
  byReason: boolean
  /** Only the moments during a change count. */
  duringOnly?: boolean
}

/**
 * Returns a function that takes the events of one run in their order, and names each moment that was not hit yet. A moment has the same
 * name in every run, although a run that resumes has fewer events before it.
 */
export function newMoments({ moments, byReason, duringOnly }: Hit): (event: RunEvent) => string | undefined {
  let stage = ''
  let wave: readonly { what: string }[] = []
  const changes = new Map<string, string>()
  const nameOf = (event: RunEvent): string | undefined => {
    if (event.type === 'stage-begin') stage = event.stage
    if (event.type === 'wave') wave = event.changes
    if (event.type === 'change-begin') {
      // One kill interrupts all hosts that make this change in parallel.
      const host = wave.filter(({ what }) => what === event.what).length > 1 ? 'several hosts' : event.host
      const change = [stage, host, event.what.replaceAll(time, 'TIME'), ...(byReason ? [event.why] : [])]
      changes.set(event.id, change.join(' · '))
      return `during ${changes.get(event.id)}`
    }
    if (duringOnly === true) return undefined
    if (event.type === 'change-end') return event.outcome === 'done' ? `after ${changes.get(event.id)}` : undefined
    // Nothing happens between the removal of the record and the report.
    if (event.type === 'operation-step') return event.step === 'report' ? undefined : `step ${event.step}`
    return event.type === 'record-written' || event.type === 'record-removed' ? event.type : undefined
  }
  return (event) => {
    const name = nameOf(event)
    return name === undefined || moments.includes(name) ? undefined : name
  }
}

const time = /\d{4}-?\d\d-?\d\dT[\d:.Z-]+/g
