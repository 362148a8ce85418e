import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
import { errorOn, noteOn, warningOn, type Problem } from '#engine/problem.ts'
import type { Node } from '#inventory/model.ts'
import type { ReachedHost } from '#observe/state.ts'
import { systemSpaceProblems } from './system-space.ts'

export function systemProblems({ name }: Node, hostState: ReachedHost): Problem[] {
  if (hostState.kernel !== 'Linux')
    return [errorOn(name, { message: `this is ${hostState.kernel}, not Linux`, tried: 'uname -s' })]
  const problems: Problem[] = []
  if (hostState.systemd < 219) {
    const reason = hostState.systemd === 0 ? 'systemd does not answer' : `systemd ${hostState.systemd} is too old`
    problems.push(
      errorOn(name, {
        code: 'systemd-too-old',
        message: `${reason}: 219 or newer is needed`,
        tried: 'systemctl --version',
        next: 'use a distribution that runs systemd',
      }),
    )
  }
  if (hostState.architecture === undefined) {
    problems.push(
      errorOn(name, {
        message: `etcd has no release for ${hostState.machine}`,
        tried: 'uname -m',
        next: 'amd64, arm64, ppc64le and s390x have one',
      }),
    )
  }
  return [...problems, ...failedQueryProblems(name, hostState), ...systemSpaceProblems(name, hostState)]
}

function failedQueryProblems(name: string, { failedQueries = [] }: ReachedHost): Problem[] {
  if (failedQueries.length === 0) return []
  return [
    warningOn(name, {
      code: 'host-unreadable',
      message: `a part of the host could not be read, and is unknown: ${failedQueries[0]}`,
      tried: 'read the host',
      answered: failedQueries.join('\n'),
      next: `fix that on the host; to see whether a disk fails: ${suggest`exec --sudo --on ${name} -- dmesg`}`,
    }),
  ]
}

/** sudo's own log contains nothing private, but a recording of the session does. */
export function recorderProblems({ name }: Node, { recorder }: Pick<ReachedHost, 'recorder'>): Problem[] {
  if (recorder === undefined) return []
  return [
    noteOn(name, {
      message: `${recorder} records the SSH sessions of etcd-deploy: private keys and snapshots may end up in its log`,
      tried: 'look for a recorder among the parent processes of the shell',
      next: `exclude the SSH user from the recording, or protect that log like the keys: see ${manual('docs/security.md')}`,
    }),
  ]
}
