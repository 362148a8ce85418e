import { exitCode, type ExitCode } from '#base/errors.ts'
import { reportClients } from './after.ts'
import type { WatchedStep } from './before.ts'
import { PausedForClients } from './watch-restarts.ts'

/** Calls `reportClients` for a command that has ended with `code`, and returns its final exit code. */
export async function reportClientsAfter(code: ExitCode, steps: readonly WatchedStep[]): Promise<ExitCode> {
  const ofClients = await reportClients(steps)
  return code === exitCode.done ? ofClients : code
}

/**
 * A command that fails after its changes may have cut clients off too. Without this check, `status` would not know
 * that they were clients. It never throws, as the user needs the error of the command.
 */
export async function reportClientsAfterFailure(error: unknown, steps: readonly WatchedStep[]): Promise<void> {
  // This pause has named and noted the clients itself.
  if (!(error instanceof PausedForClients)) await reportClients(steps).catch(() => {})
}
