import type { ErrorFacts, ErrorJson } from '#base/errors.ts'

/**
 * All output of a run, for the renderers in src/ui and for `--json`, whose lines add `time` (RFC 3339) and `v` (schema
 * version). A renderer may drop `progress`, but no other event.
 */
export type RunEvent =
  | { type: 'run-begin'; command: string; cluster: string; version: string; nodes: string[] }
  | { type: 'run-end'; exitCode: number; summary: RunSummary }
  | { type: 'stage-begin'; stage: string }
  | { type: 'stage-end'; stage: string; outcome: 'reached' | 'failed' | 'paused' }
  /** The next step of an operation: a command that can resume, because it writes a record of its arguments. */
  | { type: 'operation-step'; operation: string; step: OperationStep }
  | { type: 'observe-begin'; hosts: string[] }
  | { type: 'observe-end'; hosts: { host: string; reached: boolean; durationMs: number }[] }
  | { type: 'lock-taken'; hosts: string[] }
  | { type: 'lock-released'; hosts: string[] }
  | { type: 'record-written'; operation: string }
  | { type: 'record-removed'; operation: string }
  /** A batch of changes that are applied together. `takesDown` names the member that cannot serve during a change. */
  | { type: 'wave'; number: number; changes: ({ why: string; takesDown?: string | undefined } & ChangeFacts)[] }
  | ({ type: 'change-begin'; why: string; diff?: string; takesDown?: string | undefined } & ChangeFacts)
  | ({
      type: 'change-end'
      outcome: 'done' | 'failed'
      durationMs: number
      error?: Omit<ErrorFacts, 'cause'>
    } & ChangeFacts)
  /** The transferred bytes of an upload or download, or the state of a member that is starting. */
  | ({ type: 'progress'; done?: number; total?: number; unit?: 'bytes'; state?: string } & ChangeFacts)
  /** Work on the controller: a download, certificates. */
  | { type: 'task-begin'; id: string; what: string }
  | { type: 'task-end'; id: string; what: string; outcome: 'done' | 'failed'; durationMs: number }
  | ({
      type: 'warning'
      code?: string | undefined
      message: string
      host?: string | undefined
      next?: string[]
    } & UserTask)
  /**
   * A note for the user. `lines`, such as a table, are printed below the message at once and keep their spaces.
   * `stateChanged` means that the note reports a change in `pki/`.
   */
  | ({ type: 'note'; message: string; diff?: string; lines?: string[]; stateChanged?: true } & UserTask)
  /** An SSH command has ended. */
  | { type: 'command'; host: string; what: string; durationMs: number; code: number | undefined }
  | { type: 'pause'; stage: string; message: string }
  /** Why the run failed. Only `--json` prints this event; for people, the error is printed as text. */
  | { type: 'error'; error: ErrorJson }

interface UserTask {
  /** What the user must do after the command. People see it in a numbered list at the end, instead of `next`. */
  task?: string
}

interface ChangeFacts {
  id: string
  host: string
  what: string
}

/** The steps in their order. A run leaves out the snapshot, the record or the inventory if it does not write them. */
export type OperationStep = 'snapshot' | 'record' | 'inventory' | 'run' | 'report'

export interface RunSummary {
  durationMs: number
  changed: string[]
  restarted: string[]
  unchanged: string[]
  unreachable: string[]
  /** The stage after which the operation is paused. */
  pausedAfter?: string
  /** A note has reported a change in `pki/`, so the run has changed something even if no host has changed. */
  stateChanged?: true
  /** What is left for the user to do, in order. */
  tasks?: string[]
  /** The number of SSH commands, by host. */
  commands: Record<string, number>
  bytesSent: Record<string, number>
}

export type Emit = (event: RunEvent) => void

/** Asks the user. Without a terminal, the run ends with exit code 3 and names the flag that answers the question. */
export interface Ask {
  /** `flag` answers the question without a terminal: `--yes`, `--allow-downtime`. */
  confirm(question: string, flag: string): Promise<boolean>
  /** The user must type `expected`, such as the name of the cluster. */
  typed(question: string, expected: string, flag: string): Promise<boolean>
}
