import { refusedError, type DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'

/** The refusal for a run that must not bootstrap a cluster. `narrowed` means that the command was given `--on`. */
export function notBootstrapped(narrowed: boolean): DeployError {
  if (!narrowed)
    return refusedError({
      message: 'there is no cluster yet',
      next: `create it: ${suggest`up`}`,
    })
  return refusedError({
    message: '--on cannot limit a bootstrap: all members form the cluster together',
    next: 'run up without --on',
  })
}
