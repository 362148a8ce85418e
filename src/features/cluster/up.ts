import { exitCode, type ExitCode } from '#base/errors.ts'
import { noteOfRenewal } from '#features/maintain/api.ts'
import { PausedForClients } from '#session/clients/watch-restarts.ts'
import { forgetStopped, reportFormerMembers } from '#session/forget-former-members.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { applyFollowUps } from '#session/stages/follow-up.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { protectSecretFiles } from './secret-files/protect.ts'

/** Creates the cluster, or changes it to match the inventory. */
export function up(options: ChangeOptions): Promise<ExitCode> {
  return withSession({ command: 'up' }, options, async (session) => {
    // Check the secret files in the background, so that Git runs while the hosts are read.
    const secretsChecked = reportSecretFiles(session)
    try {
      return await applyInventory(session, options)
    } finally {
      await secretsChecked
    }
  })
}

/**
 * Runs the stages of the playbook, which change the members, and then its follow-ups: further work such as creating
 * etcd's users and copying certificates to clients. A follow-up can refuse (`check`) or ask the user (`confirm`) before
 * any host is changed.
 */
async function applyInventory(session: Session, options: ChangeOptions): Promise<ExitCode> {
  const { default: playbook, followUps } = await import('../../../playbooks/up.ts')
  // `pki/` remembers the members of earlier clusters. Forget those that are cleaned up, and report dead ones later.
  const formerMemberProblems = await forgetStopped(session)
  for (const followUp of followUps) await followUp.check?.(session)
  const { observed } = await runStages(session, playbook.stages, options, {
    // If a host is unreachable, the refusal suggests `up --on` for the others.
    commandWithOn: 'up',
    // Also renew the certificates that are due for renewal.
    renewsOld: true,
    async beforeChanges(before) {
      for (const followUp of followUps) await followUp.confirm?.(session, before)
    },
  }).catch(async (error: unknown) => {
    // If the run paused for a rejected client, deliver the certificates anyway: the client may need just that.
    if (error instanceof PausedForClients)
      for (const followUp of followUps) await followUp.afterFailure?.(session, options)
    throw error
  })
  session.wantsLeaderBack?.(session, observed)
  reportFormerMembers(session, formerMemberProblems)
  await applyFollowUps(session, followUps, options, observed)
  await noteOfRenewal(session)
  return exitCode.done
}

async function reportSecretFiles(session: Session): Promise<void> {
  for (const { severity, ...warning } of await protectSecretFiles(session))
    session.emit(severity === 'note' ? { type: 'note', message: warning.message } : { type: 'warning', ...warning })
}
