import { setTimeout as sleep } from 'node:timers/promises'

import { exitCode, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { task } from '#engine/task.ts'
import type { ClientConnection, ClientReading } from '#observe/clients/parse.ts'
import { readClients } from '#observe/clients/read.ts'
import type { WatchedStep, Watching } from './before.ts'
import { connectionsHit } from './cut.ts'
import { clientsText, maxShown, namesAt, needsOf, rejectedWarning } from './text.ts'
import { verdictOn, type Verdict } from './verdict.ts'
import { noteLost } from './write-notes.ts'

/**
 * Waits for the clients that were connected before the steps of a command, and names those that are not back. The exit
 * code is 4 if etcd rejects a known client because of these steps.
 */
export async function reportClients(steps: readonly WatchedStep[]): Promise<ExitCode> {
  const last = steps.at(-1)
  if (last === undefined) return exitCode.done
  const { session } = last
  const { cluster, emit } = session
  const cut = steps.findLast((step) => step.cut !== undefined)?.cut
  const known = steps.flatMap(({ reading }) => reading.connections)
  const atRisk = steps.flatMap((step) => {
    if (step.cut === undefined) return []
    return step.cut.hits === undefined ? known : connectionsHit(step.reading.connections, step.cut.hits)
  })
  const { reading, rejected, missing } = await awaitClients(session, atRisk)
  const cutOff = rejected.filter(({ isNew, isKnown }) => isNew && isKnown)
  const missingNames = missing.flatMap((address) => namesAt(cluster, address, atRisk))

  for (const client of rejected.slice(0, maxShown))
    emit({ type: 'warning', ...rejectedWarning(cluster, client, known) })
  const unread = [...new Set(Object.values(reading.unread).flat())].filter(
    (name) => session.connections.get(name)?.kind === 'connected',
  )
  if (unread.length > 0 && known.length > 0)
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
        ...(cut?.fix ?? []),
        ...(cut?.change === undefined ? [] : [needsOf(missingNames, cut.change)]),
        `to check again: ${suggest`status`}`,
      ],
    })
  await noteLost(session, reading, [...cutOff.map(({ address }) => address), ...missing])
  const hasHarmed = cutOff.some(({ reason }) => reason !== cut?.intends) || steps.some((step) => step.hasBrokenLogins)
  return hasHarmed ? exitCode.differs : exitCode.done
}

/** Reads the clients until each one from before the watched steps is back or rejected, or the time is up. */
export async function awaitClients(
  session: Watching,
  awaited?: readonly ClientConnection[],
): Promise<Verdict & { reading: ClientReading }> {
  const before = session.watched.map(({ reading }) => reading)
  const hasCut = session.watched.some(({ cut }) => cut !== undefined)
  let reading = await readClients(session)
  const after = [reading]
  let verdict = verdictOn({ before, after, hasCut, awaited })
  if (reading.unread.connections.length === session.cluster.nodes.length) return { ...verdict, missing: [], reading }
  if (!verdict.isSettled && before.length > 0)
    await readClientsUntil(session, (next) => {
      reading = next
      after.push(next)
      verdict = verdictOn({ before, after, hasCut, awaited })
      return verdict.isSettled
    })
  return { ...verdict, reading }
}

/** Also returns when the time is up. */
export function readClientsUntil(session: Watching, isDone: (reading: ClientReading) => boolean): Promise<void> {
  return task(session.emit, { id: 't-clients', what: 'wait for the clients' }, async () => {
    const endMs = Date.now() + waitMs
    for (let left = waitMs / intervalMs; left > 0 && Date.now() < endMs; left--) {
      await sleep(intervalMs, undefined, { signal: session.signal }).catch(() => {})
      if (isDone(await readClients(session))) return
    }
  })
}

/** Longer than a cycle of Patroni, which takes 10 s by default. */
const waitMs = 15_000
const intervalMs = 1000
