import * as z from 'zod'

import { plainWord } from '#base/plain-word.ts'
import { reportedVersion } from '#etcd/releases/reported-version.ts'
import { nameProblem } from '#inventory/names.ts'
import { addressProblem, listenProblem } from '#inventory/network/address.ts'

const matching = (pattern: RegExp) => z.string().regex(pattern)
const validatedBy = (problemOf: (text: string) => string | undefined) =>
  z.string().refine((text) => text.length <= 254 && problemOf(text) === undefined)
/** An inventory has at most 50 nodes. */
const list = <T extends z.ZodType>(item: T) => z.array(z.unknown()).max(100).pipe(z.array(item))

const name = validatedBy(nameProblem)
const address = validatedBy(addressProblem)
const addressAndPort = z.object({ address, port: z.int().min(1).max(65_535) })
const peer = addressAndPort.extend({
  listen: validatedBy(listenProblem),
  alsoListen: list(validatedBy(listenProblem)).exactOptional(),
})
const client = peer.extend({ loopback: z.literal([false, 'http']).exactOptional(), advertise: list(address) })
const endpoints = z.object({ peer, client })

/**
 * These schemas check values that hosts send. Except for `text` and `unchecked`, each accepted text is safe as it is in
 * a shell, a path and a TypeScript string.
 */
export const hostValueSchemas = {
  object: z.object,
  literal: z.literal,
  flag: z.boolean(),
  count: z.int().nonnegative(),
  /** For a value that further code checks. */
  unchecked: z.unknown(),
  list,
  matching,
  name,
  /** The name of a member that is no node of the inventory. */
  word: z.string().refine((text) => text !== '' && plainWord(text) === text),
  place: addressAndPort,
  endpoints,
  moves: list(z.object({ node: name, from: endpoints, to: endpoints })),
  /** Of a member or a cluster. */
  id: matching(/^[\da-f]{1,16}$/),
  sha256: matching(/^[\da-f]{64}$/),
  version: z.string().refine((text) => reportedVersion(text) !== undefined),
  time: z.iso.datetime().max(40),
  /** Free text that is only shown. Unlike the others, it must not get into a command. */
  text: z.string().transform((text) => text.slice(0, 2000).replaceAll(/\p{C}/gu, '')),
  /** The user and the machine of a controller. */
  controller: matching(/^\w[\w.@-]{0,199}$/),
}

export type HostValueSchemas = typeof hostValueSchemas

/** Returns undefined if the text is no JSON that matches the schema. */
export function parseJson<T>(schema: z.ZodType<T>, text: string): T | undefined {
  try {
    return schema.safeParse(JSON.parse(text)).data
  } catch {
    return undefined
  }
}
