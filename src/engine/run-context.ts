import type { Connection, Fence } from '#host/host.ts'
import type { Ask, Emit } from './events.ts'
import type { KeptLocks } from './kept-locks.ts'
import type { LocatedRecord } from './located-record.ts'
import type { Probe } from './playbook.ts'

/** What the engine needs for one run of a command: the hosts, the user, the options, and what it has done so far. */
export interface RunContext {
  connections: ReadonlyMap<string, Connection>
  emit: Emit
  ask: Ask
  signal: AbortSignal
  /** Identifies this run's lock on the hosts. A script with the fence runs only while the run holds that lock. */
  fence: Fence
  /** Keeps the locks between the parts of an operation, such as its snapshot and its changes. */
  keptLocks?: KeptLocks | undefined
  concurrency: number
  /** The deadline of a command on this host, without the changes in it, which have their own deadlines. */
  timeoutMs(host: string): number
  allowDowntime: boolean
  /** `--on`: only these hosts are changed, but all are observed. */
  on?: ReadonlySet<string> | undefined
  /**
   * Some operations pause between two stages, so that the user can act, for example give clients new certificates.
   * `next` (`--continue`) passes the current pause only, and `all` (`--no-pause`) passes every pause.
   */
  pauses?: 'next' | 'all' | undefined
  /**
   * Called at a pause, to do work that the user would otherwise do there. Returns true if the run may continue.
   * `isPassed` is true if the user has asked to continue past this pause.
   */
  atPause?: ((isPassed: boolean) => Promise<boolean>) | undefined
  /** The file that marks an operation with several stages as unfinished, and the locations of its copies. */
  locatedRecord?: LocatedRecord | undefined
  /**
   * The hosts that have been changed so far. The engine adds to this set as it goes, so that a failed run can report
   * them too.
   */
  changed: Set<string>
  restarted: Set<string>
}

/** The part of a run with which the engine reads hosts. */
export type Observer = Pick<RunContext, 'connections' | 'emit' | 'signal' | 'timeoutMs' | 'concurrency'> & {
  probes(host: string): Probe[]
}

/** The part of a run with which the engine writes to hosts. */
export type WriteContext = Pick<RunContext, 'connections' | 'emit' | 'signal' | 'timeoutMs' | 'fence'>

/** How a run has ended. `observed` is the last state that was read from the hosts. */
export interface RunOutcome<S> {
  observed: S
  /** The pause at which the run has ended, and the stage before it. */
  pausedAt?: { stage: string; message: string }
}
