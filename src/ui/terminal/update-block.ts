import type { RunEvent } from '#engine/events.ts'
import { phraseOf } from '../phrases.ts'
import { sinceOf } from '../time-left.ts'
import type { Block, TaskLine, Row } from './block.ts'

/**
 * Applies an event of the run to `block`, the content of the live view. It has a line for each reading of the hosts
 * (`observation`), each `task` on this machine, and each batch of changes (`wave`), which has a row per host. Events
 * that the view does not show are ignored.
 */
export function updateBlock(block: Block, event: RunEvent, nowMs: number): void {
  switch (event.type) {
    case 'stage-end':
      block.outcome = event.outcome
      block.endedAtMs = nowMs
      return
    case 'observe-begin':
      block.lines.push(line('observation', 'observation', 'Reading the hosts', nowMs, event.hosts.join(', ')))
      return
    case 'observe-end':
      return endObservation(block, event.hosts, nowMs)
    case 'task-begin':
      // Several hosts may need the same task at once, such as a download.
      if (!block.lines.some(({ id, outcome }) => id === event.id && outcome === 'running'))
        block.lines.push(line('task', event.id, event.what, nowMs))
      return
    case 'task-end': {
      const task = block.lines.findLast(({ kind, id }) => kind === 'task' && id === event.id)
      return endLine(task, task?.outcome === 'failed' ? 'failed' : event.outcome, nowMs)
    }
    case 'wave':
      if (event.changes.length > 0) block.lines.push(wave(event, nowMs))
      return
    case 'change-begin':
    case 'change-end':
      return updateChange(block, event, nowMs)
    case 'progress':
      return updateProgress(block, event, nowMs)
    case 'warning':
      block.remarks.push({
        kind: 'warning',
        host: event.host,
        message: event.message,
        next: event.task === undefined ? (event.next ?? []) : [],
      })
      return
    case 'note':
      block.remarks.push({ kind: 'note', host: undefined, message: event.message, next: [] })
      return
    case 'pause':
      block.remarks.push({ kind: 'pause', host: undefined, message: phraseOf(event) ?? '', next: [] })
      return
    default:
  }
}

function line(kind: TaskLine['kind'], id: string, title: string, nowMs: number, detail = ''): TaskLine {
  return { kind, id, title, detail, outcome: 'running', startedAtMs: nowMs, rows: [] }
}

function wave(event: Extract<RunEvent, { type: 'wave' }>, nowMs: number): TaskLine {
  const rows = [...Map.groupBy(event.changes, ({ host }) => host)].map(([host, changes]): Row => ({
    host,
    outcome: 'waiting',
    changes: changes.map(({ id, what }) => ({ id, what, outcome: 'waiting' })),
  }))
  const descriptions = [...new Set(event.changes.map(({ what }) => what))]
  // Omit a description that begins another: of `push etcd` and `push etcd, etcdctl`, the title has only the second.
  const beginnings = new Set(
    descriptions.flatMap((what) => [...what.matchAll(/, /g)].map(({ index }) => what.slice(0, index))),
  )
  const title = descriptions.filter((what) => !beginnings.has(what)).join(', ')
  return { ...line('wave', `wave-${event.number}`, title, nowMs), rows }
}

function updateChange(
  block: Block,
  event: Extract<RunEvent, { type: 'change-begin' | 'change-end' }>,
  nowMs: number,
): void {
  const located = findChange(block, event.id)
  if (located === undefined) return
  const { row, change } = located
  change.outcome = event.type === 'change-begin' ? 'running' : event.outcome
  row.startedAtMs ??= nowMs
  if (event.type === 'change-begin') {
    row.outcome = 'running'
    delete row.progress
    return
  }
  if (event.outcome === 'failed') {
    row.outcome = 'failed'
    if (event.error !== undefined) row.error = event.error.message
  } else if (row.changes.every(({ outcome }) => outcome === 'done')) row.outcome = 'done'
  if (row.outcome === 'running') return
  row.endedAtMs = nowMs
  const { rows } = located.line
  if (rows.every(({ endedAtMs }) => endedAtMs !== undefined))
    endLine(located.line, rows.some(({ outcome }) => outcome === 'failed') ? 'failed' : 'done', nowMs)
}

function updateProgress(block: Block, event: Extract<RunEvent, { type: 'progress' }>, nowMs: number): void {
  const target = findChange(block, event.id)?.row ?? block.lines.findLast(({ id }) => id === event.id)
  if (target === undefined) return
  const { state, done, total } = event
  target.progress = {
    ...target.progress,
    ...sinceOf(target.progress, event, nowMs),
    ...(state === undefined ? {} : { state }),
    ...(done === undefined ? {} : { done }),
    ...(total === undefined ? {} : { total }),
  }
}

/**
 * Ends the line of a reading of the hosts. They are read again and again, so the line is removed unless it has news: a
 * host that is not yet shown as unreachable (`block.lost`), or a success at the very beginning of the run.
 */
function endObservation(block: Block, hosts: { host: string; reached: boolean }[], nowMs: number): void {
  const observation = block.lines.findLast(({ kind, outcome }) => kind === 'observation' && outcome === 'running')
  if (observation === undefined) return
  const unreached = hosts.filter(({ reached }) => !reached).map(({ host }) => host)
  const isFirst = block.stage === undefined && block.lines[0] === observation
  observation.title = unreached.length === 0 ? 'Hosts read' : 'Could not read'
  observation.detail = (unreached.length === 0 ? hosts.map(({ host }) => host) : unreached).join(', ')
  endLine(observation, unreached.length === 0 ? 'done' : 'partial', nowMs)
  const isKept = unreached.length === 0 ? isFirst : unreached.some((host) => !block.lost.has(host))
  for (const { host, reached } of hosts)
    if (reached) block.lost.delete(host)
    else block.lost.add(host)
  if (!isKept) block.lines.splice(block.lines.indexOf(observation), 1)
}

function findChange(block: Block, id: string) {
  for (const each of block.lines.toReversed())
    for (const row of each.rows) {
      const change = row.changes.find((candidate) => candidate.id === id)
      if (change !== undefined) return { line: each, row, change }
    }
  return undefined
}

function endLine(ended: TaskLine | undefined, outcome: TaskLine['outcome'], nowMs: number): void {
  if (ended === undefined) return
  ended.outcome = outcome
  ended.endedAtMs = nowMs
}
