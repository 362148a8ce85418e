import { DeployError, exitCode, HostSilent } from '#base/errors.ts'
import type { SshTarget } from '#inventory/model.ts'

/** A failed login at one of a host's addresses. */
export interface LoginFailure {
  target: SshTarget
  error: DeployError
}

/** Combines the errors of all addresses of a host. A refusal, such as for a changed host key, takes precedence. */
export function noneAnswered(node: string, failures: readonly LoginFailure[]): DeployError {
  const refused = failures.find(({ error }) => error.exitCode === exitCode.refused)
  if (refused !== undefined) return withOtherFailures(node, refused, failures)
  const unusable = failures.find(({ error }) => error.exitCode === exitCode.usage)
  const isSilent = failures.every(({ error }) => error instanceof HostSilent && error.host === node)
  return new (isSilent ? HostSilent : DeployError)({
    host: node,
    code: 'ssh-unreachable',
    message: `cannot be reached at any of its addresses: ${failures.map(({ target }) => target.host).join(', ')}`,
    tried: `SSH to ${failures.map(({ target }) => targetText(target)).join(' and ')}`,
    answered: failures.map((failure) => reason(node, failure)).join('\n'),
    next: [...new Set(failures.flatMap(({ error }) => error.next))],
    exitCode: unusable?.error.exitCode ?? exitCode.failed,
    cause: failures.map(({ error }) => error),
  })
}

function withOtherFailures(node: string, refused: LoginFailure, failures: readonly LoginFailure[]): DeployError {
  const { error } = refused
  const others = failures.filter((failure) => failure !== refused)
  return new DeployError({
    host: error.host ?? node,
    code: error.code,
    message: error.message,
    tried: error.tried,
    answered: [error.answered ?? [], others.map((other) => reason(node, other))].flat(2).join('\n'),
    next: error.next,
    exitCode: error.exitCode,
    cause: error,
  })
}

function reason(node: string, { target, error }: LoginFailure): string {
  const from = error.host === undefined || error.host === node ? '' : `${error.host}: `
  const [firstLine] = (error.answered ?? '').split('\n')
  return `${targetText(target)}: ${from}${error.message}${firstLine === '' ? '' : ` (${firstLine})`}`
}

function targetText({ user, host, port }: SshTarget): string {
  return `${user}@${host}, port ${port}`
}
