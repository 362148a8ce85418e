import { DeployError, HostSilent } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { runScript } from '#engine/run-script.ts'
import { databaseOf } from '#observe/data/host-file.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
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
  const [observation] = await Promise.all([
    observeForRestore(session, recoverName, typed, gone.length === 0 ? logins : undefined),
    warmDatabases(session),
  ])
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

/** After a power cut, no database is cached. The disks can read them while this run waits for the dead hosts. */
async function warmDatabases(session: Session): Promise<void> {
  const { cluster, connections, signal } = session
  const options = { what: 'begin to read the database', signal, timeoutMs: 15_000 }
  await Promise.all(
    cluster.nodes.map(async ({ name }) => {
      const connection = connections.get(name)
      const script = { text: warmDatabase, args: [databaseOf(cluster, name)] }
      if (connection?.kind === 'connected') await unlessFailing(session, runScript(connection.host, script, options))
    }),
  )
}

const warmDatabase = shellFile(import.meta.url, './warm-database.sh')
