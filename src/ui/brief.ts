import type { RunEvent } from '../engine/events.ts'
import { durationText } from './units.ts'

type Planned = Extract<RunEvent, { type: 'wave' }>['changes'][number]

/** Decides what a log shows without `--verbose`. */
export interface Brief {
  /** `lines` sum up earlier events, and come first. `isShown`: the event itself gets a line. */
  read(event: RunEvent): { lines: string[]; isShown: boolean }
  /** Returns the lines of finished changes that still wait for other hosts. */
  rest(): string[]
}

/** The same change for the same reason on several hosts of one wave. */
interface Group {
  what: string
  why: string
  changes: Planned[]
  /** The durations of the changes that are done and not printed yet, by their IDs. */
  done: Map<string, number>
  open: number
}

/**
 * A change that stops a member or has a diff is shown from its beginning. Every other change gets one line when it is done on all its hosts.
 * Failures, warnings and notes are always shown at once.
 */
export function brief(): Brief {
  let groups = new Map<string, Group>()
  const announced = new Set<string>()

  function rest(): string[] {
    return [...new Set(groups.values())].flatMap(takeLine)
  }

  function afterChange({
    id,
    outcome,
    durationMs,
  }: Extract<RunEvent, { type: 'change-end' }>): ReturnType<Brief['read']> {
    const group = groups.get(id)
    const isAnnounced = announced.delete(id)
    if (group === undefined || outcome === 'failed') return { lines: rest(), isShown: true }
    group.open -= 1
    if (!isAnnounced) group.done.set(id, durationMs)
    return { lines: group.open === 0 ? takeLine(group) : [], isShown: isAnnounced }
  }

  return {
    rest,
    read(event) {
      if (event.type === 'change-end') return afterChange(event)
      if (event.type === 'change-begin') {
        if (event.takesDown !== undefined || event.diff !== undefined || !groups.has(event.id)) announced.add(event.id)
        return { lines: [], isShown: announced.has(event.id) }
      }
      const lines = ['wave', 'stage-end', 'error', 'run-end'].includes(event.type) ? rest() : []
      if (event.type === 'wave') groups = groupsOf(event.changes)
      return { lines, isShown: !isDetail(event) }
    },
  }
}

function isDetail(event: RunEvent): boolean {
  if (event.type === 'observe-end') return event.hosts.every(({ reached }) => reached)
  if (event.type === 'stage-end') return event.outcome === 'reached'
  return ['observe-begin', 'lock-taken', 'lock-released', 'wave', 'task-begin', 'command'].includes(event.type)
}

/** Returns the group of each change by its ID. */
function groupsOf(all: readonly Planned[]): Map<string, Group> {
  const same = Map.groupBy(all, ({ what, why }) => `${what}\n${reasonOf(why)}`)
  return new Map(
    [...same.values()].flatMap((changes) => {
      const { what = '', why = '' } = changes[0] ?? {}
      const group: Group = { what, why: reasonOf(why), changes, done: new Map(), open: changes.length }
      return changes.map(({ id }) => [id, group] as const)
    }),
  )
}

/** A list of missing files only repeats what the change creates. */
function reasonOf(why: string): string {
  const isList = why.endsWith(' missing') && why.split(', ').every((part) => /^(\S+ )?\S+( missing)?$/.test(part))
  return isList ? '' : ` (${why})`
}

function takeLine({ what, why, changes, done }: Group): string[] {
  if (done.size === 0) return []
  const hosts = new Set(changes.filter(({ id }) => done.has(id)).map(({ host }) => host))
  const longestMs = Math.max(...done.values())
  done.clear()
  return [`${[...hosts].join(', ')}: ${what}${why}: done in ${durationText(longestMs)}`]
}
