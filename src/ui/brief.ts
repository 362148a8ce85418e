import type { RunEvent } from '#engine/events.ts'
import { showsDiffs } from './phrases.ts'

/** Decides what a log shows without `--verbose`. */
export interface Brief {
  /** `lines` sum up earlier events, and come first. `isShown`: the event itself gets a line. */
  read(event: RunEvent): { lines: string[]; isShown: boolean }
  /** Sums up the finished work that no line has named yet. */
  rest(): string[]
}

/** A finished change, or a task of the controller, which has no host. */
interface Done {
  host?: string
  what: string
}

/** The width up to which a line lists finished work. Further work is only counted. */
const listWidth = 72

/**
 * Stages (the main parts of a run), notes, warnings, failures and changes that stop a member are shown at once. The
 * work between them is summed up in one line for each set of hosts. After a failure, and for changes outside of a
 * stage, that line lists all work without shortening. A repeated task on this machine is named only once.
 */
export function brief(): Brief {
  /** Finished work that no line has named yet. */
  const done: Done[] = []
  /** The IDs of the changes whose beginning got its own line, and which therefore need no summary. */
  const announced = new Set<string>()
  const finishedTasks = new Set<string>()
  let withDiffs = false
  let isInStage = false
  /** How many changes of the current batch (the event `wave`) have not ended yet. */
  let openChanges = 0

  function isShown(event: RunEvent): boolean {
    if (event.type === 'change-begin') return event.takesDown !== undefined || (withDiffs && event.diff !== undefined)
    if (event.type === 'observe-end') return event.hosts.some(({ reached }) => !reached)
    if ('outcome' in event) return event.outcome === 'failed' || event.outcome === 'paused'
    return ['run-begin', 'run-end', 'stage-begin', 'warning', 'note', 'pause', 'error'].includes(event.type)
  }

  function flushDone(width: number): string[] {
    return linesOf(done.splice(0), width)
  }

  function linesBefore(event: RunEvent): string[] {
    const hasFailed = event.type === 'error' || ('outcome' in event && event.outcome === 'failed')
    if (hasFailed || (event.type === 'change-end' && !isInStage && openChanges <= 0)) return flushDone(Infinity)
    return isShown(event) || event.type === 'stage-end' ? flushDone(listWidth) : []
  }

  return {
    rest: () => flushDone(Infinity),
    read(event) {
      if (event.type === 'run-begin') withDiffs = showsDiffs(event.command)
      if (event.type === 'stage-begin' || event.type === 'stage-end') isInStage = event.type === 'stage-begin'
      if (event.type === 'wave') openChanges = event.changes.length
      if (event.type === 'change-end') openChanges -= 1
      if (event.type === 'change-begin' && isShown(event)) announced.add(event.id)
      const isRepeated = event.type === 'task-end' && finishedTasks.has(event.what)
      if (event.type === 'task-end' && event.outcome === 'done') finishedTasks.add(event.what)
      if ('outcome' in event && event.outcome === 'done') {
        const wasAnnounced = announced.delete(event.id)
        if (!wasAnnounced && !isRepeated) done.push(event)
      }
      return { lines: linesBefore(event), isShown: isShown(event) }
    },
  }
}

/** Makes one line for each set of hosts, such as `done on a, b: write the unit; reload systemd; and 2 more`. */
function linesOf(done: readonly Done[], width: number): string[] {
  const hostsOf = (what: string): string =>
    [...new Set(done.flatMap((each) => (each.what === what ? (each.host ?? []) : [])))].toSorted().join(', ')
  return [...Map.groupBy(new Set(done.map(({ what }) => what)), hostsOf)].map(([hosts, all]) => {
    const listed = all.filter((_, index) => index === 0 || all.slice(0, index + 1).join('; ').length <= width)
    const more = listed.length < all.length ? `; and ${all.length - listed.length} more` : ''
    return `done${hosts === '' ? '' : ` on ${hosts}`}: ${listed.join('; ')}${more}`
  })
}
