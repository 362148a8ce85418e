import { DeployError, HostSilent } from '#base/errors.ts'
import type { Reconnect, Session } from '#session/session.ts'
import { recoverName } from '../operation-names.ts'
import { observeForRestore } from '../restore/observe.ts'
import { namedDeadHosts } from '../restore/options.ts'
import { situationOf, type Situation } from '../restore/situation.ts'
import { isAfterLostRestore } from './after-lost-restore.ts'
import type { RecoverOptions } from './request.ts'

/**
 * Reads the hosts for `recover`. To shorten the outage, it does not wait for the `logins` to the hosts in `--gone`:
 * `requireStillDead` does that before the record is written.
 */
export async function observeLostCluster(
  session: Session,
  logins: Promise<void>,
  options: RecoverOptions,
): Promise<Situation> {
  const gone = namedDeadHosts(options)
  const typed = { source: options.from, gone }
  const observation = await observeForRestore(session, recoverName, typed, gone.length === 0 ? logins : undefined)
  const store = await session.state.openPki()
  const startsOver = await isAfterLostRestore(session, options, observation, store)
  return situationOf(session, startsOver ? { ...observation, resumedRecord: undefined } : observation, store, true)
}

/** Gives the hosts their full time whose sshd has answered, but whose login took longer than the shortened time-out. */
export async function awaitSlowLogins(session: Session, connected: Promise<void>, reconnect: Reconnect): Promise<void> {
  await connected
  const slowHosts = [...session.connections].flatMap(([name, connection]) => {
    const error = connection.kind === 'unreachable' ? connection.error : undefined
    return error instanceof DeployError && error.code === 'ssh-unreachable' && !(error instanceof HostSilent)
      ? [name]
      : []
  })
  await Promise.all(slowHosts.map(reconnect))
}
