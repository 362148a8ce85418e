import { DeployError, exitCode } from '#base/errors.ts'
import { socketAddressText } from '#base/place-text.ts'
import { errorOn, type Problem } from '#engine/problem.ts'
import type { Node } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'

/**
 * Reports a host that could not be read. During a bootstrap (`forming`), that is a refusal instead of a failure,
 * because all members are needed. `also` is further advice, added only if the host does not answer at all, not if its
 * key or login is wrong.
 */
export function unreachableProblems(
  { name, ssh }: Node,
  observed: ObservedState,
  { forming, also = [] }: { forming: boolean; also?: readonly string[] },
): Problem[] {
  const hostState = observed.hosts.get(name)
  if (hostState?.kind === 'reached') return []
  const exitIfUnreachable = forming ? exitCode.refused : exitCode.failed
  const error = hostState?.error
  if (!(error instanceof DeployError)) {
    const tried = `connect to ${ssh.user}@${socketAddressText({ address: ssh.host, port: ssh.port })}`
    const answered = error?.message ?? ''
    return [
      errorOn(name, {
        code: 'ssh-unreachable',
        message: 'the host cannot be reached',
        tried,
        answered,
        next: [...also],
        exitCode: exitIfUnreachable,
      }),
    ]
  }
  // The SSH code has explained the failure already. The exit code `failed` means that the host does not answer. Any
  // other one, as for a wrong key or login, is kept.
  const { code, message, host = name, tried, answered, next, exitCode: exit } = error
  return [
    errorOn(host, {
      code,
      message,
      tried,
      answered,
      next: [...next, ...(exit === exitCode.failed ? also : [])],
      exitCode: exit === exitCode.failed ? exitIfUnreachable : exit,
    }),
  ]
}
