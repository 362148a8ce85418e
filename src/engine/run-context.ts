import type { Connection, Fence } from '#host/host.ts'
import type { Ask, Emit } from './events.ts'
import type { Intent } from './intent.ts'
import type { KeptLocks } from './kept-locks.ts'
import type { Probe } from './playbook.ts'

export interface RunContext {
  connections: ReadonlyMap<string, Connection>
  emit: Emit
  ask: Ask
  signal: AbortSignal
  fence: Fence
  keptLocks?: KeptLocks | undefined
  concurrency: number
  /** The deadline of a command on this host, without the changes in it, which have their own deadlines. */
  timeoutMs(host: string): number
  allowDowntime: boolean
  /** `--on`: only these hosts are changed, but all are observed. */
  on?: ReadonlySet<string> | undefined
  /** `next` passes the current pause only, `all` passes every pause. */
  pauses?: 'next' | 'all' | undefined
  /**
   * Does the user's work at a pause, and returns true if the run may continue. `isPassed`: the user has asked to
   * continue past this pause.
   */
  atPause?: ((isPassed: boolean) => Promise<boolean>) | undefined
  /** The record of an operation with several stages. */
  intent?: Intent | undefined
  /** Filled during the run, so that a failed run can report it too. */
  changed: Set<string>
  restarted: Set<string>
}

/** The part of a run with which the engine reads hosts. */
export type Observer = Pick<RunContext, 'connections' | 'emit' | 'signal' | 'timeoutMs' | 'concurrency'> & {
  probes(host: string): Probe[]
}

/** The part of a run with which the engine writes to hosts. */
export type Writer = Pick<RunContext, 'connections' | 'emit' | 'signal' | 'timeoutMs' | 'fence'>

export interface Outcome<S> {
  observed: S
  /** The pause at which the run has ended, and the stage before it. */
  pausedAt?: { stage: string; message: string }
}
