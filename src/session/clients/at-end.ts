import { exitCode, type ExitCode } from '#base/errors.ts'
import { reportClients } from './after.ts'
import type { WatchedStep } from './before.ts'
import { PausedForClients } from './watch-restarts.ts'

/** Calls `reportClients` for a command that has ended with `code`, and returns its final exit code. */
export async function reportClientsAfter(code: ExitCode, steps: readonly WatchedStep[]): Promise<ExitCode> {
  const clientsCode = await reportClients(steps)
  return code === exitCode.done ? clientsCode : code
}

/**
 * Checks the clients after a failed command, which may have disconnected some. Without this, `status` would not know
 * that those addresses were clients. Never throws, so that the command's own error is reported.
 */
export async function reportClientsAfterFailure(error: unknown, steps: readonly WatchedStep[]): Promise<void> {
  // A pause for clients has already reported and recorded them.
  if (!(error instanceof PausedForClients)) await reportClients(steps).catch(() => {})
}
