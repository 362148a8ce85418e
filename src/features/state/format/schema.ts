import { z } from 'zod'

import { nameProblem } from '#inventory/names.ts'
import { longestHistory } from '../history.ts'

/** A fetch creates a directory for each revision up to the newest. */
export const highestRevision = 100_000

const id = z.string().regex(/^[\da-f]{64}$/)
/** A command has the name of a playbook, which may be any text. */
const line = z
  .string()
  .max(10_000)
  .transform((text) => text.replaceAll(/\p{Cc}/gu, ' '))
const time = z.iso.datetime().max(30)
const about = { serial: z.int().min(1).max(1e12), by: line, at: time, command: line }
const name = z.string().refine((text) => nameProblem(text) === undefined)

/** `state.json`. Its values are printed, and become paths on the controller. */
export const manifestSchema = z
  .object({
    format: z.literal([1, 2]),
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
  .refine(({ format, identity }) => (format === 1) === (identity === undefined))
  .refine(({ cluster, inventory }) => inventory.value['cluster'] === cluster)

const revision = z.int().min(1).max(highestRevision)
const kind = z.string().regex(/^[a-z-]{1,30}$/)

/** The keys of `cluster.json` with which states are compared and merged. `pki/` checks its files itself. */
export const indexSchema = z.object({
  revision,
  authorities: z.array(z.object({ revision, kinds: z.array(kind).optional() })),
  leaves: z.array(z.object({ name: z.string(), kind, revision, serial: z.string() })),
  revoked: z.array(z.object({ serial: z.string() })),
  formed: z.object({ clusterId: z.string() }).optional(),
  closed: z.array(z.object({ clusterId: z.string() })),
})
