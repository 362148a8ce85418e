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

/** A change of one host. The engine runs its script. */
export interface Change<S> {
  /** The node's name. */
  host: string
  /** Describes the change for the user: `write /etc/chrony.conf`. A run fails if it needs a change a third time. */
  what: string
  /** The difference that was found: `missing`. */
  why: string
  /** Unified diffs with redacted secrets. */
  diff?: string
  /** The member that cannot serve during the change. The quorum check reads all hosts again before it. */
  takesDown?: string
  /** The change is safe only in the present state, so all hosts are read and checked again before it. */
  needsFreshReading?: true
  /** The script tests its own result, so no host is read between two waves of such changes. */
  testsItself?: true
  /** The script only waits, for example until a member is healthy. The host does not count as changed. */
  waits?: true
  /**
   * The change belongs to a side feature, in the last step of its stage. If it fails, the run prints a warning that
   * begins with `risk`, and does not try it again. It needs no wave of its own, even after a barrier.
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

/** Compares one subject, such as certificates, with the hosts. `next` returns the needed changes. */
export interface Step<W, S> {
  name: string
  /** Reads facts that the standard probes do not read. */
  probe?: Probe
  /** Its changes start only after all earlier changes have succeeded on all hosts. */
  barrier?: true
  /** @deprecated Use `probe`. Playbooks for the first release have this name. */
  look?: Probe
  /** @deprecated Use `barrier`. Playbooks for the first release have this name. */
  alone?: true
  /** Only this command, which asks the user first, may use the step: the step stops members or removes their files. */
  reservedFor?: string
  /** @deprecated Use `reservedFor`. Playbooks for the first release have this name. */
  onlyIn?: string
  /**
   * Returns the needed changes, without side effects. The engine calls it again after each wave, and applies changes
   * that take a member down one at a time.
   */
  next(desired: W, observed: S): Change<S>[]
}

/** An intermediate state of the cluster, which is recognised from the observed state. */
export interface Stage<W, S, T = unknown> {
  /** Describes the reached state, for the user. */
  name: string
  steps: readonly Step<W, S>[]
  /** Selects what the provider prepares on the controller for this stage, for example which CA issues certificates. */
  target?: T
  /** Returns the desired state of this stage, if it differs from the final one. */
  desired?(desired: W, observed: S): W
  /** @deprecated Use `desired`. Playbooks for earlier releases have this name. */
  want?(desired: W, observed: S): W
  /** The run resumes after the last stage for which this returns true. */
  reached(desired: W, observed: S): boolean
  /**
   * Waits until `reached` returns true before the next stage begins. Without this, the stage ends as soon as its steps
   * return no changes, which they also do while no member is healthy.
   */
  waitUntilReached?: true
  /** @deprecated Use `waitUntilReached`. Playbooks for the first release have this name. */
  proven?: true
  /** The stage has begun, so the run does not stop again at the pause before it. */
  begun?(desired: W, observed: S): boolean
  /** Tells the user what to do before the next stage. The run ends here, and `--continue` resumes it. */
  pause?: string
  /**
   * The steps of a side feature, which run after the last stage. If they fail, the run only prints a warning that names
   * `what` and the command `next`.
   */
  optional?: { steps: readonly Step<W, S>[]; what: string; next: string }
}

/** Connects the engine, which knows nothing about etcd, to one kind of cluster. */
export interface Provider<W, S, T = unknown> {
  /** At least one change is certain, so the run takes the locks at once instead of reading the hosts first. */
  readonly certainToChange?: boolean
  /** Begins with the last readings of the operation's previous stages, if they have ended just now. */
  readonly reusesReadings?: boolean
  /** Returns the probes for a host. Those for the first checks, or for the quorum check, are left out at other times. */
  readonly probes: (host: string, when?: Occasion) => Probe[]
  readonly observedFrom: (readings: ReadonlyMap<string, HostReading>) => S
  /** Reads what needs further round trips, if these readings call for it. `observedFrom` includes it from then on. */
  readonly readMore?: (
    readings: ReadonlyMap<string, HostReading>,
    hosts: { connections: ReadonlyMap<string, Connection>; signal: AbortSignal },
  ) => Promise<void>
  /**
   * Prepares certificates and binaries on the controller, and returns the desired state. Only `apply` writes or
   * downloads. `compare` returns undefined if a change is certain, for example if there are no certificates yet.
   */
  readonly prepare: (observed: S, options: Preparation<T>) => Promise<W | undefined>
  /** Returns the text of a file that the probes have read. An operation record that a host has is not written again. */
  readonly textOn?: (observed: S, host: string, path: string) => string | undefined
  /** Returns all problems that depend on the hosts alone. */
  readonly check: (observed: S) => Problem[]
  /** Returns all problems that depend on the desired state, too. */
  readonly checkDesired: (desired: W, observed: S) => Problem[]
  /** The quorum check. Returns undefined if the member may be taken down. */
  readonly guard: (change: Change<S>, desired: W, observed: S) => Problem | undefined
}

/** A reading `during changes` lacks the facts for the quorum check. */
export type Occasion = 'before changes' | 'before a stop' | 'during changes'

export interface Preparation<T = unknown> {
  purpose: 'compare' | 'plan' | 'apply'
  /** The target of the current stage. Without it, the controller stays as it is. */
  target?: T
}
