import { commandTraits } from '#engine/command-traits.ts'
import type { RunEvent } from '#engine/events.ts'
import { adviceLines } from './text.ts'
import { amountText, countText, durationText } from './units.ts'

/**
 * Whether the command may change the cluster, so that its run ends with a summary. `command` is empty if the run has
 * failed before it began, which gets a summary too.
 */
export function endsWithSummary(command: string): boolean {
  return command === '' || commandTraits(command).kind !== 'reads'
}

/** Whether the diffs of changes are shown without `--verbose`. */
export function showsDiffs(command: string): boolean {
  return command !== '' && commandTraits(command).showsDiffs === true
}

/** Describes an event in one line. Returns undefined for events that are only for programs. */
export function phraseOf(event: RunEvent): string | undefined {
  switch (event.type) {
    case 'run-begin':
      return `${event.command} ${event.cluster}: etcd ${event.version}, ${countText(event.nodes.length, 'host')}: ${event.nodes.join(', ')}`
    case 'stage-begin':
      return `stage: ${event.stage}`
    case 'stage-end':
      return `stage ${event.outcome}: ${event.stage}`
    case 'observe-begin':
      return `reading ${event.hosts.join(', ')}`
    case 'observe-end':
      return observed(event.hosts)
    case 'lock-taken':
      return `lock taken on ${event.hosts.join(', ')}`
    case 'lock-released':
      return `lock released on ${event.hosts.join(', ')}`
    case 'record-written':
      return `operation recorded: ${event.operation}`
    case 'record-removed':
      return `operation finished: ${event.operation}`
    case 'wave':
      return event.changes.length === 0
        ? undefined
        : `batch ${event.number}: ${countText(event.changes.length, 'change')}`
    case 'change-begin':
      return `${event.host}: ${event.what} (${event.why})${event.takesDown === undefined ? '' : `, takes ${event.takesDown} down`}`
    case 'change-end':
      return `${event.host}: ${event.what}: ${ended(event)}${event.error === undefined ? '' : `: ${event.error.message}`}`
    case 'progress':
      return `${event.host === '' ? '' : `${event.host}: `}${event.what}: ${event.state ?? amountText(event.done ?? 0, event.total)}`
    case 'task-begin':
      return event.what
    case 'task-end':
      return `${event.what}: ${ended(event)}`
    case 'warning':
      return `warning: ${event.host === undefined ? '' : `${event.host}: `}${event.message}`
    case 'note':
      return event.message
    case 'command':
      return `${event.host}: ran "${event.what}" in ${durationText(event.durationMs)}${event.code === 0 ? '' : `, exit status ${event.code}`}`
    case 'pause':
      return `paused: now ${event.message} (last stage done: ${event.stage})`
    case 'operation-step':
    case 'error':
    case 'run-end':
      return undefined
  }
}

function observed(hosts: { host: string; reached: boolean }[]): string {
  const lost = hosts.filter(({ reached }) => !reached).map(({ host }) => host)
  return lost.length === 0 ? `read ${countText(hosts.length, 'host')}` : `could not read ${lost.join(', ')}`
}

function ended({ outcome, durationMs }: { outcome: 'done' | 'failed'; durationMs: number }): string {
  return outcome === 'done' ? `done in ${durationText(durationMs)}` : `failed after ${durationText(durationMs)}`
}

/** The lines below the phrase of a warning. */
export function adviceOf(event: RunEvent): string[] {
  return event.type === 'warning' && event.task === undefined
    ? adviceLines(event.next ?? []).map((line) => `    ${line}`)
    : []
}
