import { randomBytes } from 'node:crypto'
import { closeSync, openSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'

import pLimit from 'p-limit'

import { DeployError } from '#base/errors.ts'
import { prepareSecretFile } from '#base/secret-files.ts'
import type { OnKey } from '#engine/task.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { failedWith } from '#etcd/kv/errors.ts'
import { KeyIds } from '#etcd/kv/key-ids.ts'
import { isInSet, type KeyRange, type KeySet, type KeyValue } from '#etcd/kv/model.ts'
import { KeySpool } from '#etcd/kv/spool.ts'

/**
 * Creates a spool: a temporary file for keys and values, which may not fit in memory. For the keys in `traced`, it
 * keeps earlier values too.
 */
export type NewSpool = (traced?: KeyRange) => KeySpool

const parallelRanges = 4

export interface WantedKeys extends KeySet {
  /** The keys whose earlier values in a snapshot or the journal are wanted too. */
  traced?: KeyRange
  /** Finds smaller ranges that have all these keys at a revision, so that the member need not send the others. */
  narrow?: (kv: KvClient, revision: number) => Promise<KeyRange[]>
  /** Called for each key that is read, to show the progress. */
  onKey?: OnKey | undefined
}

export interface KeysToSpool extends WantedKeys {
  newSpool: NewSpool
}

/** Reads keys from the member, in no particular order. */
export async function eachKey(
  kv: KvClient,
  keys: WantedKeys,
  options: { revision: number; keysOnly?: boolean },
  take: (each: KeyValue) => void,
): Promise<void> {
  const limit = pLimit(parallelRanges)
  const read = async (range: KeyRange): Promise<void> => {
    for await (const page of oneAhead(kv.pages(range, options)))
      for (const each of page) {
        keys.onKey?.()
        if (isInSet(keys, each.key)) take(each)
      }
  }
  const ranges = (await keys.narrow?.(kv, options.revision)) ?? [keys.range]
  // Wait for all reads before throwing, because the caller then closes the files that they write to.
  for (const result of await Promise.allSettled(ranges.map((range) => limit(read, range))))
    if (result.status === 'rejected') throw result.reason
}

/** Asks for the next page before it yields one, so that the member and the controller work at the same time. */
async function* oneAhead<T>(pages: AsyncIterator<T>): AsyncGenerator<T> {
  for (let page = await pages.next(); page.done !== true;) {
    const next = pages.next()
    // If the caller fails first, nothing else awaits this.
    next.catch(() => {})
    // The request is only sent when the event loop gets a turn.
    await nextTurn()
    yield page.value
    page = await next
  }
}

/**
 * Gives `work` a factory of spools. Each file is unlinked at once, so that not even a killed run leaves values behind.
 * The spools are closed when `work` ends, or else with `owner`.
 */
export async function withSpools<T>(
  folder: string,
  work: (newSpool: NewSpool) => Promise<T>,
  owner?: DisposableStack,
): Promise<T> {
  using ownStack = new DisposableStack()
  const ids = new KeyIds()
  try {
    return await work((traced) => {
      const path = join(folder, `.keys-${randomBytes(8).toString('hex')}`)
      const descriptor = (owner ?? ownStack).adopt(openSync(path, 'wx+', prepareSecretFile(path)), closeSync)
      unlinkSync(path)
      return new KeySpool(descriptor, ids, traced)
    })
  } catch (cause) {
    const { syscall, message } = cause as NodeJS.ErrnoException
    if (syscall === undefined) throw cause
    const next = 'check the free space and the rights there, then run the same command again'
    throw new DeployError({ message: `the keys could not be stored in ${folder}`, answered: message, next, cause })
  }
}

/**
 * Copies the keys at a revision from the member into a spool. Returns undefined if etcd compacts that revision
 * meanwhile.
 */
export async function readRevision(
  kv: KvClient,
  reading: KeysToSpool,
  revision: number,
): Promise<KeySpool | undefined> {
  const spool = reading.newSpool()
  try {
    await eachKey(kv, reading, { revision }, (each) => spool.put(each))
    return spool
  } catch (error) {
    if (failedWith(error, 'compacted')) return undefined
    throw error
  }
}

export interface PresentKeys {
  revision: number
  spool: KeySpool
}

/** Copies the keys at the current revision into a spool. Starts again if etcd compacts that revision meanwhile. */
export async function readPresentKeys(kv: KvClient, reading: KeysToSpool): Promise<PresentKeys> {
  for (let tries = 0; tries < 3; tries++) {
    const { revision } = await kv.head()
    const spool = await readRevision(kv, reading, revision)
    if (spool !== undefined) return { revision, spool }
  }
  throw new DeployError({
    message: 'etcd compacts its history faster than these keys can be read',
    next: 'run the command for a longer prefix, which has fewer keys',
  })
}
