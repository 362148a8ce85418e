import { isIP } from 'node:net'

import * as z from 'zod'

import { layoutOf } from '#deployed/layout.ts'
import type { Cluster } from '#inventory/model.ts'
import { parseJson, hostValueSchemas } from '../parse/values.ts'

/** What commands have noted about clients. The hosts keep it, so that every controller finds it. */
export interface ClientNotes {
  /**
   * An operation that changes the CA, certificates or endpoints pauses so that the user can update the clients. These
   * are the IDs of the member's connections at each pause. Linux does not record when a connection was opened, so only
   * this shows whether one is older than the pause. `operation` is the time at which the operation began.
   */
  pauses: { operation: string; change: 'ca' | 'certificate' | 'endpoints'; connections: string[] }[]
  /** The clients that have lost their connection through one of our commands, and when. */
  lost: { address: string; at: string }[]
}

const schema = z.object({
  pauses: hostValueSchemas.list(
    z.object({
      operation: hostValueSchemas.time,
      change: z.enum(['ca', 'certificate', 'endpoints']),
      connections: z.array(z.string().max(120)),
    }),
  ),
  lost: hostValueSchemas.list(
    z.object({ address: z.string().refine((text) => isIP(text) !== 0), at: hostValueSchemas.time }),
  ),
})

export function notesPath(cluster: Cluster): string {
  return `${layoutOf(cluster).stateDir}/clients.json`
}

/** Returns the addresses of the clients that a command has cut off within this time, by default a day. */
export function recentlyLost(
  { notes, atMs }: { notes: ReadonlyMap<string, ClientNotes>; atMs: number },
  withinMs = 86_400_000,
): Set<string> {
  const noted = [...notes.values()].flatMap(({ lost }) => lost)
  return new Set(noted.filter(({ at }) => atMs - Date.parse(at) < withinMs).map(({ address }) => address))
}

export function parseNotes(text: string): ClientNotes {
  return parseJson(schema, text) ?? { pauses: [], lost: [] }
}
