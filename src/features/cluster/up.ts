import { exitCode, type ExitCode } from '#base/errors.ts'
import { noteOfRenewal } from '#features/maintain/api.ts'
import { PausedForClients } from '#session/clients/watch-restarts.ts'
import { forgetStopped, reportGone } from '#session/forget-ended.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession } from '#session/session.ts'
import { applyFollowUps } from '#session/stages/follow-up.ts'
import { runStages } from '#session/stages/run-stages.ts'

export function up(options: ChangeOptions): Promise<ExitCode> {
  return withSession({ command: 'up' }, options, async (session) => {
    const { default: playbook, followUps } = await import('../../../playbooks/up.ts')
    const gone = await forgetStopped(session)
    for (const followUp of followUps) await followUp.check?.(session)
    const { observed } = await runStages(session, playbook.stages, options, {
      narrowable: 'up',
      renewsOld: true,
    }).catch(async (error: unknown) => {
      // The rejected client may need the very certificate that this run would deliver.
      if (error instanceof PausedForClients)
        for (const followUp of followUps) await followUp.afterFailure?.(session, options)
      throw error
    })
    reportGone(session, gone)
    await applyFollowUps(session, followUps, options, observed)
    await noteOfRenewal(session)
    return exitCode.done
  })
}
