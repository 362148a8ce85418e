import type { CommandAttempt } from './failures.ts'
import type { Limit } from './limit.ts'
import type { Process } from './process.ts'
import type { SudoBypass } from './sudo/beside.ts'

/** Starts root shells on a host, over either transport. */
export interface RootShell extends Reports {
  host: string
  /** `user@host:port`. */
  target: string
  cost: { commands: number; bytesSent: number; bytesReceived: number }
  /** Whether commands run through sudo, which may record their input and output. */
  usesSudo: boolean
  /**
   * Starts a shell that reads a script from stdin, and resolves when the shell is ready. `beside` names private content
   * that must bypass sudo's logging. With it, the caller must wrap the script with `scriptFrame`.
   */
  launch: (attempt: CommandAttempt, limit: Limit, beside?: SudoBypass) => Promise<Process>
}

export interface Reports {
  onCommand?: (report: CommandReport) => void
  onWarning?: (warning: Warning) => void
}

export interface Warning {
  code?: string | undefined
  host?: string
  message: string
  next: string[]
}

/** For --verbose. */
export interface CommandReport {
  host: string
  what: string
  durationMs: number
  /** The exit code of the first failed block, or 0. Undefined if the command itself failed. */
  code: number | undefined
}
