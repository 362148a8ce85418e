import { setTimeout as sleep } from 'node:timers/promises'

import { exitCode, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { task } from '#engine/task.ts'
import type { ClientConnection, ClientReading } from '#observe/clients/parse.ts'
import { readClients } from '#observe/clients/read.ts'
import type { WatchedStep, Watching } from './before.ts'
import { connectionsHit } from './disruption.ts'
import { clientsText, maxShown, namesAt, clientNeedsText, rejectedWarning } from './text.ts'
import { verdictOn, type ClientsVerdict } from './verdict.ts'
import { noteLost } from './write-notes.ts'

/**
 * Waits for the etcd clients that were connected before the steps of a command, and names those that are not back.
 * Returns the exit code 4 (needs attention) if etcd rejects a real client because of these steps.
 *
 * Each step has a `reading` of the connections and rejected handshakes before it. Its `disruption`
 * describes how the step can lock clients out, and is undefined if the step only restarts members.
 */
export async function reportClients(steps: readonly WatchedStep[]): Promise<ExitCode> {
  const last = steps.at(-1)
  if (last === undefined) return exitCode.done
  const { session } = last
  const { cluster, emit } = session
  const disruption = steps.findLast((step) => step.disruption !== undefined)?.disruption
  const earlierConnections = steps.flatMap(({ reading }) => reading.connections)
  const atRisk = steps.flatMap((step) => {
    if (step.disruption === undefined) return []
    // If the step affects only some connections, `affects` selects them. Otherwise every client is at risk.
    return step.disruption.affects === undefined
      ? earlierConnections
      : connectionsHit(step.reading.connections, step.disruption.affects)
  })
  const { reading, rejected, missing } = await awaitClients(session, atRisk)
  // The callers that could connect before (`isNew`), and are evidently clients rather than port scans (`isKnown`).
  const cutOff = rejected.filter(({ isNew, isKnown }) => isNew && isKnown)
  const missingNames = missing.flatMap((address) => namesAt(cluster, address, atRisk))

  for (const client of rejected.slice(0, maxShown))
    emit({ type: 'warning', ...rejectedWarning(cluster, client, earlierConnections) })
  const unread = [...new Set(Object.values(reading.unread).flat())].filter(
    (name) => session.connections.get(name)?.kind === 'connected',
  )
  if (unread.length > 0 && earlierConnections.length > 0)
    emit({
      type: 'warning',
      code: 'clients-unknown',
      host: unread.join(', '),
      message: 'could not check that the clients are back: the connections or the log of the member are unknown',
    })
  if (missing.length > 0)
    emit({
      type: 'warning',
      code: 'client-missing',
      message: `these clients were connected before, and have not returned within ${waitMs / 1000} s: ${clientsText(cluster, missing, atRisk)}`,
      next: [
        ...(disruption?.fix ?? []),
        ...(disruption?.change === undefined ? [] : [clientNeedsText(missingNames, disruption.change)]),
        `to check again: ${suggest`status`}`,
      ],
    })
  // Record these clients on the hosts, so that `status` keeps reporting them.
  await noteLost(session, reading, [...cutOff.map(({ address }) => address), ...missing])
  // A rejection that the step intends, as after a revocation, is no harm.
  const hasHarmed = cutOff.some(({ reason }) => reason !== disruption?.intends)
  return hasHarmed ? exitCode.differs : exitCode.done
}

/** Reads the clients until each one from before the watched steps is back or rejected, or the time is up. */
export async function awaitClients(
  session: Watching,
  awaited?: readonly ClientConnection[],
): Promise<ClientsVerdict & { reading: ClientReading }> {
  const before = session.watched.map(({ reading }) => reading)
  const hasDisruption = session.watched.some(({ disruption }) => disruption !== undefined)
  let reading = await readClients(session)
  const after = [reading]
  let verdict = verdictOn({ before, after, hasDisruption, awaited })
  // If no member's connections could be read, no client can be called missing.
  if (reading.unread.connections.length === session.cluster.nodes.length) return { ...verdict, missing: [], reading }
  if (!verdict.isSettled && before.length > 0)
    await readClientsUntil(session, (next) => {
      reading = next
      after.push(next)
      verdict = verdictOn({ before, after, hasDisruption, awaited })
      return verdict.isSettled
    })
  return { ...verdict, reading }
}

/** Reads the clients once a second, until `isDone` returns true or the time is up. */
export function readClientsUntil(session: Watching, isDone: (reading: ClientReading) => boolean): Promise<void> {
  return task(session.emit, { id: 't-clients', what: 'wait for the clients' }, async () => {
    const endMs = Date.now() + waitMs
    for (let attemptsLeft = waitMs / intervalMs; attemptsLeft > 0 && Date.now() < endMs; attemptsLeft--) {
      await sleep(intervalMs, undefined, { signal: session.signal }).catch(() => {})
      if (isDone(await readClients(session))) return
    }
  })
}

/** Longer than a cycle of Patroni, which takes 10 s by default. */
const waitMs = 15_000
const intervalMs = 1000
