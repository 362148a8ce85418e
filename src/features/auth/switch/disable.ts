import { exitCode, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { observeMembers } from '#found/observe-members.ts'
import { notConfirmed } from '#session/confirm.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession } from '#session/session.ts'
import { forgetNewCluster } from '../new-cluster.ts'
import { applyDifferences } from '../users/apply.ts'
import { turnOff } from '../users/differences.ts'
import { needMemberForAuth, readAuthOn } from '../users/read.ts'

/**
 * Turns authentication off. As clients may be locked out meanwhile, it needs only one healthy member: it works without
 * the users' passwords, without the other hosts, and during an unfinished operation.
 */
export function authDisable(options: ChangeOptions): Promise<ExitCode> {
  return withSession({ command: 'auth disable' }, options, async (openedSession) => {
    const { cluster, observed } = await observeMembers(openedSession)
    const session = { ...openedSession, cluster }
    const { emit, ask } = session
    const node = needMemberForAuth(cluster, observed)
    if (!(await readAuthOn(session, node)).isOn) {
      emit({ type: 'note', message: 'authentication is off already' })
      return exitCode.done
    }
    const question = 'Afterwards, every client may read and change all keys. Turn authentication off?'
    if (!(await ask.confirm(question, '--yes'))) throw notConfirmed()
    await forgetNewCluster(await session.state.openPki())
    await applyDifferences(session, node, ({ isOn }) => (isOn ? [turnOff] : []))
    const again = cluster.auth === undefined ? 'etcdctl auth enable' : suggest`auth enable`
    emit({ type: 'note', message: `authentication is off; users and roles stay. To turn it on again: ${again}` })
    return exitCode.done
  })
}
