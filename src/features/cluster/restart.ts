import { exitCode, type ExitCode } from '#base/errors.ts'
import { observeHosts } from '#observe/hosts.ts'
import { isUnfinished } from '#session/live-run.ts'
import { besideOperation } from '#session/operation/beside.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession } from '#session/session.ts'
import type { ClusterChange } from '#session/stages/cluster-change.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { presentFiles } from '#session/stages/scope.ts'

export function restart(options: ChangeOptions): Promise<ExitCode> {
  const sinceMs = Date.now()
  return withSession({ command: 'restart' }, options, async (session) => {
    const { default: playbook } = await import('../../../playbooks/restart.ts')
    const run = (change: ClusterChange) =>
      runStages(session, playbook(sinceMs).stages, options, {
        ...change,
        scope: presentFiles,
        locksAtOnce: true,
        commandWithOn: 'restart',
      })
    // If an unfinished operation refuses the restart, a restart with `--on` may still be allowed. Deciding that needs
    // another reading of the hosts, so it is only done after the refusal.
    await run({}).catch(async (error: unknown) => {
      if (!isUnfinished(error) || session.on === undefined) throw error
      const request = { command: 'restart', on: session.on } as const
      return run((await besideOperation(session, request, await observeHosts(session))).change)
    })
    return exitCode.done
  })
}
