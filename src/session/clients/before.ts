import { DeployError } from '#base/errors.ts'
import type { ClientReading } from '#observe/clients/parse.ts'
import { readClients } from '#observe/clients/read.ts'
import { mayBeProbe, rejectedClients } from '#observe/clients/rejected-clients.ts'
import { notConfirmed } from '../confirm.ts'
import type { Session } from '../session.ts'
import { riskOf, type Disruption } from './disruption.ts'
import { maxShown, rejectedWarning } from './text.ts'

/** A step of the running command, and the clients before it. `withSession` checks at the end that they are back. */
export interface WatchedStep {
  /** The session, with the members as they are after the step. */
  session: Watching
  /** The disruption: how the step can lock clients out. Undefined if it only restarts members. */
  disruption: Disruption | undefined
  reading: ClientReading
}

/** The parts of a session that are needed to watch the clients. `watched` lists the steps of the command so far. */
export type Watching = Pick<Session, 'cluster' | 'connections' | 'emit' | 'signal' | 'watched'>

/**
 * Reads the connected etcd clients before a step, and warns about those that the disruption puts at risk. Returns true
 * if there are any.
 */
export async function watchClients(session: Watching, disruption?: Disruption): Promise<boolean> {
  const { cluster, emit, watched } = session
  const reading = await readClients(session)
  watched.push({ session, disruption, reading })
  if (disruption === undefined) return false
  // A member whose host does not answer has been reported already.
  const unread = reading.unread.connections.filter((name) => session.connections.get(name)?.kind === 'connected')
  if (unread.length > 0)
    emit({
      type: 'warning',
      code: 'clients-unknown',
      host: unread.join(', '),
      message: `${disruption.what}, and the connected clients are unknown: the host has no ss, or has not answered`,
      next: [...disruption.fix],
    })
  warnOfRejected(session, reading)
  const risk = riskOf(cluster, disruption, reading)
  if (risk !== undefined) emit({ type: 'warning', code: 'client-at-risk', ...risk })
  return risk !== undefined
}

/** Calls `watchClients`, and asks on a terminal if clients are at risk. Returns false if the user says no. */
export async function mayDisruptClients(
  session: Watching & Pick<Session, 'ask'>,
  disruption: Disruption,
  options: { continue?: true; pause?: boolean } = {},
): Promise<boolean> {
  const isAtRisk = await watchClients(session, disruption)
  // With `--continue` or `--no-pause`, the user has confirmed that the clients are ready.
  if (!isAtRisk || options.continue === true || options.pause === false) return true
  return session.ask.confirm('These clients may lose etcd. Continue?', '--yes').catch((error: unknown) => {
    // Without a terminal, continue: scripts that were written before this question existed must keep working.
    if (error instanceof DeployError && error.code === 'input-needed') return true
    throw error
  })
}

/** Like `mayDisruptClients`, but throws if the user says no. Only for a command that has changed nothing yet. */
export async function confirmDisruption(...about: Parameters<typeof mayDisruptClients>): Promise<void> {
  if (!(await mayDisruptClients(...about))) throw notConfirmed()
}

/** Warns about the clients whose TLS handshakes the members reject now, according to their logs. */
export function warnOfRejected({ cluster, emit }: Watching, reading: ClientReading): void {
  // Leave out unknown callers that may be just a health check or a port scan.
  const rejected = rejectedClients(reading, new Set()).filter((each) => each.isKnown || !mayBeProbe(each))
  for (const client of rejected.slice(0, maxShown))
    emit({ type: 'warning', ...rejectedWarning(cluster, client, reading.connections) })
}
