import { DeployError, DeployErrors } from '#base/errors.ts'
import type { Session } from './session.ts'

/**
 * Runs the last check of a command, and then the work that must follow in any case, such as a delivery: the members
 * have already changed, whatever the check says. Throws the errors of both afterwards.
 */
export async function checkThenAlways<T>(
  { signal }: Pick<Session, 'signal'>,
  prove: () => Promise<void>,
  work: () => Promise<T>,
): Promise<T> {
  try {
    await prove()
  } catch (failure) {
    if (signal.aborted) throw failure
    await work().catch((further: unknown) => {
      throw combineFailures(failure, further)
    })
    throw failure
  }
  return work()
}

/** An unexpected error is a bug, and is reported alone, with its stack. */
function combineFailures(...errors: unknown[]): unknown {
  const all = errors.flatMap((error) => (error instanceof DeployErrors ? error.problems : [error]))
  if (all.every((error) => error instanceof DeployError)) return new DeployErrors(`${all.length} problems`, all)
  return all.find((error) => !(error instanceof DeployError))
}
