import { DeployError, exitCode, usageError, type ExitCode } from '#base/errors.ts'
import { confirmRestarts, notConfirmed } from '#session/confirm.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession } from '#session/session.ts'
import { refuseEarly } from '#session/stages/preflight-run.ts'
import { openMembers, restartWithKey } from '../members.ts'
import { managesTokens } from './token-key.ts'

/** Replaces the key for login tokens. `up` finishes an interrupted run; repeating this command makes another key. */
export function authRotateKey(options: ChangeOptions): Promise<ExitCode> {
  return withSession({ command: 'auth rotate-key' }, options, async (fullSession) => {
    if (!managesTokens(fullSession.cluster))
      throw usageError(
        'etcd-deploy keeps no key for the login tokens of this cluster',
        'it does from etcd 3.4 on, if settings has no auth-token',
      )
    const members = await openMembers(fullSession)
    const { session, observed } = members
    await refuseEarly(session, observed, { recorded: await session.state.record.read() }).catch((error: unknown) => {
      // Ignore that the members have a key that pki/ lacks, because this command is the fix for that.
      if (!(error instanceof DeployError) || error.code !== 'token-key-unknown') throw error
    })
    const question =
      'The members restart one at a time, and clients with a password must log in again. Replace the key?'
    if (!(await session.ask.confirm(question, '--yes'))) throw notConfirmed()
    await confirmRestarts(session, options, 'to use a new key for login tokens', observed)
    await restartWithKey(members, options, 'new key')
    const message = 'all members reject the tokens of the previous key: clients with a password must log in again'
    session.emit({ type: 'note', message })
    return exitCode.done
  })
}
