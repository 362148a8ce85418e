import type { RunEvent } from '#engine/events.ts'
import { phraseOf } from '../phrases.ts'
import { sinceOf } from '../time-left.ts'
import type { Block, Line, Row } from './block.ts'

/** Ignores the events that the live view does not show: locks, operation records and commands. */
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
      block.lines.push(line('task', event.id, event.what, nowMs))
      return
    case 'task-end': {
      const task = block.lines.findLast(({ kind, id }) => kind === 'task' && id === event.id)
      return end(task, event.outcome, nowMs)
    }
    case 'wave':
      if (event.changes.length > 0) block.lines.push(wave(event, nowMs))
      return
    case 'change-begin':
    case 'change-end':
      return updateChange(block, event, nowMs)
    case 'progress':
      return updateProgress(block, event, nowMs)
    case 'warning': {
      const about = event.host === undefined ? '' : `${event.host}: `
      block.remarks.push({ kind: 'warning', text: `${about}${event.message}`, next: event.next ?? [] })
      return
    }
    case 'note':
      block.remarks.push({ kind: 'note', text: event.message, next: [] })
      return
    case 'pause':
      block.remarks.push({ kind: 'pause', text: phraseOf(event) ?? '', next: [] })
      return
    default:
  }
}

function line(kind: Line['kind'], id: string, title: string, nowMs: number, detail = ''): Line {
  return { kind, id, title, detail, outcome: 'running', startedAtMs: nowMs, rows: [] }
}

function wave(event: Extract<RunEvent, { type: 'wave' }>, nowMs: number): Line {
  const rows = [...Map.groupBy(event.changes, ({ host }) => host)].map(([host, changes]): Row => ({
    host,
    outcome: 'waiting',
    changes: changes.map(({ id, what }) => ({ id, what, outcome: 'waiting' })),
  }))
  const whats = [...new Set(event.changes.map(({ what }) => what))]
  // Omit a description that is the beginning of another, as when one host gets only some of the same files.
  const beginnings = new Set(
    whats.flatMap((what) => [...what.matchAll(/, /g)].map(({ index }) => what.slice(0, index))),
  )
  const title = whats.filter((what) => !beginnings.has(what)).join(', ')
  return { ...line('wave', `wave-${event.number}`, title, nowMs), rows }
}

function updateChange(
  block: Block,
  event: Extract<RunEvent, { type: 'change-begin' | 'change-end' }>,
  nowMs: number,
): void {
  const found = findChange(block, event.id)
  if (found === undefined) return
  const { row, change } = found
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
  const { rows } = found.line
  if (rows.every(({ endedAtMs }) => endedAtMs !== undefined))
    end(found.line, rows.some(({ outcome }) => outcome === 'failed') ? 'failed' : 'done', nowMs)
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

/** Keeps the line only for a host that is newly lost, or if it is a successful preflight. */
function endObservation(block: Block, hosts: { host: string; reached: boolean }[], nowMs: number): void {
  const observation = block.lines.findLast(({ kind, outcome }) => kind === 'observation' && outcome === 'running')
  if (observation === undefined) return
  const lost = hosts.filter(({ reached }) => !reached).map(({ host }) => host)
  const isFirst = block.stage === undefined && block.lines[0] === observation
  observation.title = 'Hosts read'
  observation.detail = lost.length === 0 ? hosts.map(({ host }) => host).join(', ') : `not reached: ${lost.join(', ')}`
  end(observation, lost.length === 0 ? 'done' : 'partial', nowMs)
  const isKept = lost.length === 0 ? isFirst : lost.some((host) => !block.lost.has(host))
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

function end(ended: Line | undefined, outcome: Line['outcome'], nowMs: number): void {
  if (ended === undefined) return
  ended.outcome = outcome
  ended.endedAtMs = nowMs
}
