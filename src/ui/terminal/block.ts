import type { Since } from '../time-left.ts'

/** The content of the live view: the progress of one stage (a main part of a run), or the events outside of stages. */
export interface Block {
  /** Not set outside of stages. */
  stage?: string
  outcome: 'running' | 'reached' | 'failed' | 'paused'
  startedAtMs: number
  endedAtMs?: number
  lines: TaskLine[]
  remarks: Remark[]
  /** The hosts that the view has shown as not reached, also in earlier blocks. */
  lost: Set<string>
}

/**
 * One step: reading the hosts (`observation`), a `task` on this machine, or a batch of changes (`wave`), with a row for
 * each host.
 */
export interface TaskLine extends Span {
  kind: 'observation' | 'task' | 'wave'
  id: string
  title: string
  detail: string
  /** `partial`: some hosts were not reached. They may be known to be dead; otherwise an error follows. */
  outcome: 'running' | 'done' | 'partial' | 'failed'
  rows: Row[]
  progress?: TaskProgress
}

/** One host's part of a batch of changes. */
export interface Row extends Span {
  host: string
  outcome: 'waiting' | 'running' | 'done' | 'failed'
  changes: { id: string; what: string; outcome: 'waiting' | 'running' | 'done' | 'failed' }[]
  progress?: TaskProgress
  error?: string
}

/**
 * A short text (`state`), or the bytes that are `done` of a `total`. `Since` is the start for the estimate of the time.
 */
export interface TaskProgress extends Since {
  state?: string
  done?: number
  total?: number
}

/** A message below the steps, with its lines of advice (`next`). */
export interface Remark {
  kind: 'warning' | 'note' | 'pause'
  host: string | undefined
  message: string
  next: string[]
}

interface Span {
  startedAtMs?: number
  endedAtMs?: number
}

export function newBlock(nowMs: number, stage?: string): Block {
  return {
    outcome: 'running',
    startedAtMs: nowMs,
    lines: [],
    remarks: [],
    lost: new Set(),
    ...(stage === undefined ? {} : { stage }),
  }
}

export function isEmpty({ stage, lines, remarks }: Block): boolean {
  return stage === undefined && lines.length === 0 && remarks.length === 0
}

/** Moves the remarks and finished steps into a new block. The steps of a stage stay, as they need its heading. */
export function takeFinished(block: Block): Block {
  const lines = block.stage === undefined ? block.lines.filter(({ outcome }) => outcome !== 'running') : []
  block.lines = block.lines.filter((line) => !lines.includes(line))
  return { ...newBlock(block.startedAtMs), lines, remarks: block.remarks.splice(0) }
}
