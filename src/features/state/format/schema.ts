import { z } from 'zod'

import { nameProblem } from '#inventory/names.ts'
import { longestHistory } from '../history.ts'

/**
 * Each change of `pki/` adds a numbered directory, a revision. The number is limited because a fetch of the shared
 * state creates a directory for each one up to the newest.
 */
export const maxCaRevision = 100_000

const id = z.string().regex(/^[\da-f]{64}$/)
/**
 * Any text, with control characters replaced. It cannot be stricter, as a command may be named after a user's playbook.
 */
const line = z
  .string()
  .max(10_000)
  .transform((text) => text.replaceAll(/\p{Cc}/gu, ' '))
const time = z.iso.datetime().max(30)
/** The number of a state, and who has stored it, when, and with which command. */
const about = { serial: z.int().min(1).max(1e12), by: line, at: time, command: line }
const name = z.string().refine((text) => nameProblem(text) === undefined)

/**
 * The schema of `state.json`, which describes a shared state (the encrypted archive of `pki/` and the inventory on the
 * hosts). `Manifest` explains the fields. The schema is strict because the values are printed, and become paths on this
 * machine. Older formats pass through `migrateManifest` first.
 */
export const manifestSchema = z
  .object({
    cluster: name,
    identity: z
      .string()
      .regex(/^[\da-f]{32}$/)
      .exactOptional(),
    ...about,
    parent: id.nullable(),
    history: z.array(z.object({ id, ...about })).max(longestHistory),
    inventory: z.object({
      main: z.string(),
      value: z.record(z.string(), z.unknown()),
      by: line,
      at: time,
      signerCa: z
        .string()
        .max(2 ** 21)
        .exactOptional(),
      earlier: z.array(z.string().max(64)).max(longestHistory).exactOptional(),
    }),
  })
  .refine(({ cluster, inventory }) => inventory.value['cluster'] === cluster)

const revision = z.int().min(1).max(maxCaRevision)
const kind = z.string().regex(/^[a-z-]{1,30}$/)

/**
 * The part of the index of `pki/` (`cluster.json`) with which states are compared and merged: the CAs, the issued and
 * the revoked certificates, the present etcd cluster (`formed`) and its predecessors (`closed`). The code for `pki/`
 * checks the rest itself.
 */
export const indexSchema = z.object({
  revision,
  authorities: z.array(z.object({ revision, kinds: z.array(kind).optional() })),
  leaves: z.array(z.object({ name: z.string(), kind, revision, serial: z.string() })),
  revoked: z.array(z.object({ serial: z.string() })),
  formed: z.object({ clusterId: z.string() }).optional(),
  closed: z.array(z.object({ clusterId: z.string() })),
})
