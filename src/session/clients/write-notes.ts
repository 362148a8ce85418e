import { createHash } from 'node:crypto'

import { runScript } from '#engine/run-script.ts'
import type { Script } from '#host/host.ts'
import type { NodeName } from '#inventory/model.ts'
import { notesPath, type ClientNotes } from '#observe/clients/notes.ts'
import type { ClientReading } from '#observe/clients/parse.ts'
import type { Session } from '../session.ts'

/**
 * Each member's host has a file with notes about etcd's clients: the connections that were open when an operation
 * paused (`pauses`), and the clients that a command has cut off (`lost`). This edits that file on each host in
 * `reading`. The notes only improve later warnings, so it takes no lock and ignores failures.
 */
export async function writeNotes(
  { cluster, connections, signal }: Writing,
  reading: ClientReading,
  edit: (notes: ClientNotes, member: NodeName) => ClientNotes,
): Promise<void> {
  const writes = [...reading.notes].map(async ([member, before]) => {
    const notes = edit(before, member)
    const connection = connections.get(member)
    if (JSON.stringify(notes) === JSON.stringify(before) || connection?.kind !== 'connected') return
    const options = { what: 'note the clients', signal, timeoutMs: 10_000 }
    await runScript(connection.host, scriptFor(notesPath(cluster), notes), options)
  })
  await Promise.allSettled(writes)
  signal.throwIfAborted()
}

/** Notes the clients that a command has cut off, for `status`, and forgets those that are back. */
export function noteLost(session: Writing, reading: ClientReading, lost: readonly string[]): Promise<void> {
  const connected = new Set(reading.connections.map(({ address }) => address))
  const at = new Date().toISOString()
  return writeNotes(session, reading, (notes) => ({
    pauses: notes.pauses,
    lost: [
      ...lost.map((address) => ({ address, at })),
      ...notes.lost.filter(({ address }) => !lost.includes(address) && !connected.has(address)),
    ].slice(0, maxLostClients),
  }))
}

const maxLostClients = 100

type Writing = Pick<Session, 'cluster' | 'connections' | 'signal'>

function scriptFor(path: string, { pauses, lost }: ClientNotes): Script {
  if (pauses.length + lost.length === 0) return { text: 'rm -f -- "$1"', args: [path], changes: true }
  // remove-record.sh relies on this order of the keys.
  const bytes = Buffer.from(`${JSON.stringify({ pauses, lost })}\n`)
  const content = { kind: 'bytes' as const, bytes, sha256: createHash('sha256').update(bytes).digest('hex') }
  return { text: 'install_files', files: [{ path, content, mode: 0o600, owner: 'root', group: 'root' }] }
}
