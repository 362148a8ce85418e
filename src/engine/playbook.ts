import type { ErrorFacts } from '#base/errors.ts'
import type { Connection, Script } from '#host/host.ts'
import type { Problem } from './problem.ts'

/** A shell script that reads a host and changes nothing. */
export interface Probe {
  /** The key of its output in `HostReading.outputs`. */
  name: string
  /** Its exit status is part of the output, so a failure does not end the run. */
  script: Script
}

/** The output of all probes on one host. An unreachable host is a reading too, not an exception. */
export type HostReading =
  | { kind: 'read'; outputs: Readonly<Record<string, ProbeOutput>>; startedAtMs: number; endedAtMs: number }
  | { kind: 'unreachable'; error: Error }

export interface ProbeOutput {
  code: number
  stdout: string
  /** The time on the controller when the first line arrived, to compare the clock of the host. */
  firstLineAtMs: number
}

/**
 * A change of one host. The engine runs its script in a wave: a batch of changes that are applied together, before the
 * hosts are read again. `S` is the observed state of the cluster.
 */
export interface Change<S> {
  /** The node's name. */
  host: string
  /**
   * Describes the change for the user: `write /etc/chrony.conf`. It also identifies the change: if a host still needs
   * it after it was applied twice, the run fails.
   */
  what: string
  /** The difference that was found: `missing`. */
  why: string
  /** Unified diffs with redacted secrets. */
  diff?: string
  /**
   * The member that cannot serve during the change. Before such a change, the engine reads all hosts again and runs the
   * quorum check.
   */
  takesDown?: string
  /** The directories that the script puts right before that member starts again, besides the files that it installs. */
  repairs?: readonly string[]
  /** The change could harm a running member, so it has a wave of its own, and a failure spares all other hosts. */
  isAlone?: true
  /** The change is safe only in the present state, so all hosts are read and checked again before it. */
  needsFreshReading?: true
  /** The script tests its own result, so no host is read between two waves of such changes. */
  testsItself?: true
  /** The script only waits, for example until a member is healthy. The host does not count as changed. */
  waits?: true
  /**
   * Marks a change of an optional feature, which must be in the last step of its stage. If it fails, the run prints a
   * warning that begins with `risk` and advises `next`, and does not retry. It may run in the same wave as an earlier
   * step with `barrier`.
   */
  optional?: { risk: string; next: string }
  /** The script runs on the host as root. A nonzero exit status skips the later changes of this host only. */
  script: Script
  /** Deadline of the script in milliseconds, without uploads. */
  timeoutMs: number
  /** Returns the state after the change, without side effects. `plan` needs it to compute the later changes. */
  predict(observed: S): S
  /** Converts a line of the script's output into a state for the user: `waiting for peers`. */
  stateOf?(line: string): string | undefined
  /** Explains a failure of the script. */
  explain?(failure: { code: number; stdout: string; stderr: string }): ErrorFacts
}

/**
 * Compares one subject, such as certificates, with the hosts. `next` returns the needed changes. `W` is the desired
 * state.
 */
export interface Step<W, S> {
  name: string
  /** Reads facts that the standard probes do not read. */
  probe?: Probe
  /** Its changes start only after all earlier changes have succeeded on all hosts. */
  barrier?: true
  /**
   * For a step that stops members or removes their files: the only command that may use it, as it asks the user first.
   */
  reservedFor?: string
  /**
   * Returns the needed changes, without side effects. The engine calls it again after each wave, and applies changes
   * that take a member down one at a time.
   */
  next(desired: W, observed: S): Change<S>[]
}

/**
 * A state that the cluster passes through, with the steps that lead to it. A playbook is a list of stages. The engine
 * recognises from the hosts which stage is reached, and so can resume an interrupted run.
 */
export interface Stage<W, S, T = unknown> {
  /** Describes the reached state, for the user. */
  name: string
  steps: readonly Step<W, S>[]
  /** Selects what the provider prepares on the controller for this stage, for example which CA issues certificates. */
  target?: T
  /** Returns the desired state of this stage, if it differs from the final one. */
  desired?(desired: W, observed: S): W
  /** The run resumes after the last stage for which this returns true. */
  reached(desired: W, observed: S): boolean
  /**
   * Waits until `reached` returns true before the next stage begins. Without this, the stage ends as soon as its steps
   * return no changes, which they also do while no member is healthy.
   */
  waitUntilReached?: true
  /**
   * For a stage whose failure does not stop the run. If this returns false after the steps, the stage is not reported
   * as reached.
   */
  isComplete?(desired: W, observed: S): boolean
  /** Returns true if an earlier run has begun this stage. The run then does not stop again at the pause before it. */
  begun?(desired: W, observed: S): boolean
  /** Tells the user what to do before the next stage. The run ends here, and `--continue` resumes it. */
  pause?: string
  /**
   * The steps of an optional feature, such as backups, which run after the last stage. If they fail, the run only
   * prints a warning that names `what` and the command `next`.
   */
  optional?: { steps: readonly Step<W, S>[]; what: string; next: string }
}

/**
 * Connects the engine, which knows nothing about etcd, to one kind of cluster. Throughout the engine, `W` is the
 * desired state, `S` the observed state, and `T` the `target` of a stage.
 */
export interface Provider<W, S, T = unknown> {
  /** At least one change is certain, so the run takes the locks at once instead of reading the hosts first. */
  readonly certainToChange?: boolean
  /** If the command has read the hosts less than a second ago, and has kept their locks, the run may reuse that. */
  readonly reusesReadings?: boolean
  /** Returns the probes for a host. Probes that only the preflight or the quorum check needs depend on `when`. */
  readonly probes: (host: string, when?: Occasion) => Probe[]
  readonly observedFrom: (readings: ReadonlyMap<string, HostReading>) => S
  /**
   * Reads facts that need further round trips, if these readings call for them. Later results of `observedFrom` include
   * these facts.
   */
  readonly readMore?: (
    readings: ReadonlyMap<string, HostReading>,
    hosts: { connections: ReadonlyMap<string, Connection>; signal: AbortSignal },
  ) => Promise<void>
  /**
   * Prepares certificates and binaries on the controller, and returns the desired state. Only `apply` writes or
   * downloads. `compare` returns undefined if a change is certain, for example if there are no certificates yet.
   */
  readonly prepare: (observed: S, options: Preparation<T>) => Promise<W | undefined>
  /**
   * Returns the text of a file that the probes have read. The engine uses it to skip hosts that already have the
   * operation record.
   */
  readonly textOn?: (observed: S, host: string, path: string) => string | undefined
  /** Returns all problems that depend on the hosts alone. */
  readonly check: (observed: S) => Problem[]
  /** Returns all problems that depend on the desired state, too. */
  readonly checkDesired: (desired: W, observed: S) => Problem[]
  /** The quorum check. Returns undefined if the member may be taken down. */
  readonly guard: (change: Change<S>, desired: W, observed: S) => Problem | undefined
}

/** When a host is read. A reading `during changes` is cheaper, but lacks the facts for the quorum check. */
export type Occasion = 'before changes' | 'before a stop' | 'during changes'

export interface Preparation<T = unknown> {
  purpose: 'compare' | 'plan' | 'apply'
  /** The `target` of the current stage. Without one, the controller's files stay at the stage that they are in. */
  target?: T
}
