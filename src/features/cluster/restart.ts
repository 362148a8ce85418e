import { exitCode, type ExitCode } from '#base/errors.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession } from '#session/session.ts'
import { runStages } from '#session/stages/run-stages.ts'

export function restart(options: ChangeOptions): Promise<ExitCode> {
  const sinceMs = Date.now()
  return withSession({ command: 'restart' }, options, async (session) => {
    const { default: playbook } = await import('../../../playbooks/restart.ts')
    await runStages(session, playbook(sinceMs).stages, options, {
      may: 'restart',
      isCertain: true,
      narrowable: 'restart',
    })
    return exitCode.done
  })
}
