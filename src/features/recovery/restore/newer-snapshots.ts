import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { timeText } from '#etcd/moment.ts'
import { storedRevision } from '#etcd/snapshot/locks.ts'
import { findFile, readPages, type DatabaseLocation } from '#observe/data/host-file.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import { timeOfSnapshot, savedOnController } from '#session/operation/snapshot-before.ts'
import type { Session } from '#session/session.ts'
import { keptDirectory } from '#snapshots/keep-on-host.ts'
import { cleanLine } from '#ui/text.ts'

/**
 * Operations save a snapshot before they change the cluster. Warns if the last of these has a higher revision than the
 * best other data of the last cluster. `commandFor` returns the command line that restores a file instead.
 */
export async function warnOfNewerSnapshot(
  session: Session,
  revision: number,
  commandFor: (file: string) => string,
): Promise<void> {
  const records = (await session.state.openPki())?.records
  // Only snapshots from after the bootstrap of the last cluster are of that cluster.
  const formedMs = Date.parse((records?.formed ?? records?.closed.at(-1))?.formedAt ?? '')
  const onHosts = session.cluster.nodes.map(({ name }) => unlessFailing(session, listKeptSnapshots(session, name)))
  const saved: Saved[] = [...savedOnController(session), ...(await Promise.all(onHosts)).flatMap((each) => each ?? [])]
  const [last] = saved.filter(({ timeMs }) => timeMs > formedMs).toSorted((a, b) => b.timeMs - a.timeMs)
  if (last === undefined) return
  const savedRevision = await unlessFailing(session, readRevision(session, last))
  if (savedRevision === undefined || savedRevision <= revision) return
  const { path, host, timeMs } = last
  const command = commandFor(host === undefined ? path : 'FILE')
  session.emit({
    type: 'warning',
    code: 'newer-snapshot',
    host,
    message: `an operation has saved newer data of this cluster in ${path}: revision ${savedRevision} (${timeText(timeMs)})`,
    next: [`to use that snapshot${host === undefined ? '' : ', copy it to the controller, then'}: ${command}`],
  })
}

interface Saved {
  /** Absent for a file on the controller. */
  host?: string
  path: string
  timeMs: number
}

/** `--use-backup` leaves its snapshot on a host if the cluster has no backups. */
async function listKeptSnapshots({ cluster, connections, signal, emit }: Session, host: string): Promise<Saved[]> {
  if (connections.get(host)?.kind !== 'connected') return []
  const directory = keptDirectory(cluster)
  const options = { what: `list ${directory}`, signal, timeoutMs: 30_000 }
  const script = { text: '[ ! -e "$1" ] || ls -- "$1"', args: [directory] }
  const { code, stdout, stderr } = await runScript(hostOf(connections, host), script, options)
  if (code !== 0) {
    const message = `it is unknown whether ${directory} has a newer snapshot: ${cleanLine(stderr)}`
    emit({ type: 'warning', code: 'host-unreadable', host, message })
  }
  return stdout.split('\n').flatMap((name) => {
    const timeMs = timeOfSnapshot(cluster, name)
    return timeMs === undefined ? [] : [{ host, path: `${directory}/${name}`, timeMs }]
  })
}

async function readRevision(session: Session, { host, path }: Saved): Promise<number | undefined> {
  const location: DatabaseLocation | undefined =
    host === undefined ? { file: path } : await findFile(session, { host, path })
  return location && readPages(session, location, storedRevision)
}
