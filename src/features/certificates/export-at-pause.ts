import { existsSync } from 'node:fs'
import { join } from 'node:path'

import { clientRequest } from '#desired/client-certificate.ts'
import { issueTimes } from '#desired/issue-times.ts'
import { usableClients } from '#desired/revoked-clients.ts'
import { recordPause, type LocatedRecord } from '#engine/located-record.ts'
import type { RunOutcome } from '#engine/run-context.ts'
import type { ClientChange } from '#etcd/client-programs.ts'
import type { ObservedState } from '#observe/state.ts'
import { bundleOf } from '#pki/certificate.ts'
import { handoutFiles, newestClientLeaf } from '#pki/client-files.ts'
import { writeInPki } from '#pki/files.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { reportPause } from '#session/clients/pause.ts'
import { contextOf, type Session } from '#session/session.ts'

/** What `exportForClients` needs to know about the paused operation. */
interface ClientExport {
  /** The record of the unfinished operation, and where it is stored. */
  locatedRecord: LocatedRecord
  /** The command that resumes the operation. */
  next: string
  /** What the clients must load, and the command that prints this pause again. */
  clients: { change: ClientChange; again: string }
  /** Notes with other commands, such as the rollback. */
  back?: readonly string[]
  /** The observed hosts. New certificates are dated by their clocks, or else by the controller's. */
  observed?: ObservedState
}

const nothingObserved: ObservedState = { hosts: new Map() }

/**
 * A CA rotation or `tls enable` pauses so that the user can give the clients new files. This writes these files, prints
 * which clients may need them, and records that `--continue` may now pass this pause.
 */
export async function exportForClients(
  session: Session,
  store: PkiStore,
  { stage, message }: NonNullable<RunOutcome<unknown>['pausedAt']>,
  { locatedRecord, next, clients, back = [], observed = nothingObserved }: ClientExport,
): Promise<void> {
  const { emit } = session
  const { folder, leaves } = await writeForClients(session, store, observed)
  emit({ type: 'note', message: `${message}; the CA bundle: ${clientBundlePath(store)}` })
  for (const { name } of leaves)
    emit({ type: 'note', message: `for ${name}: ${join(folder, name)} (ca.crt, ${name}.crt, ${name}.key)` })
  await reportPause(session, { operation: locatedRecord.operation.since, change: clients.change }, clients.again)
  emit({ type: 'note', message: `once every client has it: ${next}` })
  for (const adviceLine of back) emit({ type: 'note', message: adviceLine })
  const { name: operation, since, args } = locatedRecord.operation
  await recordPause(locatedRecord, stage, contextOf(session), async () =>
    (await session.state.openPki())?.records.rememberPause({ operation, since, args, stage }),
  )
}

export function clientBundlePath({ folder }: PkiStore): string {
  return join(folder, 'clients', 'ca.crt')
}

/** Updates the files of an earlier pause, so that no client gets the previous CA from them. Returns their `ca.crt`. */
export async function updateClientFilesOfPause(
  session: Session,
  store: PkiStore,
  observed: ObservedState,
): Promise<string | undefined> {
  const file = clientBundlePath(store)
  if (!existsSync(file)) return undefined
  await writeForClients(session, store, observed)
  return file
}

async function writeForClients(
  session: Session,
  store: PkiStore,
  observed: ObservedState,
): Promise<{ folder: string; leaves: StoredLeaf[] }> {
  const leaves = await clientLeaves(session, store, observed)
  const folder = join(store.folder, 'clients')
  writeInPki(store.folder, [
    { path: clientBundlePath(store), content: bundleOf(store.clientTrust()) },
    ...leaves.flatMap((leaf) =>
      handoutFiles(store, leaf).map(({ name, content }) => ({ content, path: join(folder, leaf.name, name) })),
    ),
  ])
  return { folder, leaves }
}

/** Returns a certificate of the current CA for every client, and issues the missing ones. */
async function clientLeaves({ cluster }: Session, store: PkiStore, observed: ObservedState): Promise<StoredLeaf[]> {
  const desired = usableClients(store)
  const missing = desired.filter((name) => store.leaf(name, 'client') === undefined)
  if (missing.length > 0) {
    const times = issueTimes(observed, Date.now(), cluster.tls.leafDays)
    const about = (name: string) => ({ before: newestClientLeaf(store, name)?.certificate, ...times })
    await store.issue(missing.map((name) => clientRequest(cluster, name, {}, about(name))))
  }
  return desired.flatMap((name) => store.leaf(name, 'client') ?? [])
}
