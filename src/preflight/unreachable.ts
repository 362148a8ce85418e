import { DeployError, exitCode } from '#base/errors.ts'
import { placeText } from '#base/place-text.ts'
import { errorOn, type Problem } from '#engine/problem.ts'
import type { Node } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'

/**
 * While the cluster is `forming`, a missing host is a refusal instead of a failure, because a bootstrap needs all
 * members. `also`: more advice, added only if the host does not answer at all, not if its key or login is wrong.
 */
export function unreachableProblems(
  { name, ssh }: Node,
  observed: ObservedState,
  { forming, also = [] }: { forming: boolean; also?: readonly string[] },
): Problem[] {
  const found = observed.hosts.get(name)
  if (found?.kind === 'reached') return []
  const atLeast = forming ? exitCode.refused : exitCode.failed
  const error = found?.error
  if (!(error instanceof DeployError)) {
    const tried = `connect to ${ssh.user}@${placeText({ address: ssh.host, port: ssh.port })}`
    const answered = error?.message ?? ''
    return [
      errorOn(name, {
        code: 'ssh-unreachable',
        message: 'the host cannot be reached',
        tried,
        answered,
        next: [...also],
        exitCode: atLeast,
      }),
    ]
  }
  const { code, message, host = name, tried, answered, next, exitCode: exit } = error
  return [
    errorOn(host, {
      code,
      message,
      tried,
      answered,
      next: [...next, ...(exit === exitCode.failed ? also : [])],
      exitCode: exit === exitCode.failed ? atLeast : exit,
    }),
  ]
}
