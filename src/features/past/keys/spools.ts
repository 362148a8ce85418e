import { randomBytes } from 'node:crypto'
import { closeSync, openSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'

import { DeployError } from '../../../base/errors.ts'
import type { KvClient } from '../../../etcd/kv/client.ts'
import { failedWith } from '../../../etcd/kv/errors.ts'
import type { KeyRange } from '../../../etcd/kv/model.ts'
import { KeySpool } from '../../../etcd/kv/spool.ts'

export type NewSpool = () => KeySpool

/** The files of the spools have no names, so not even a killed run leaves values behind. */
export async function withSpools<T>(folder: string, work: (newSpool: NewSpool) => Promise<T>): Promise<T> {
  const descriptors: number[] = []
  try {
    return await work(() => {
      const path = join(folder, `.keys-${randomBytes(8).toString('hex')}`)
      const descriptor = openSync(path, 'wx+', 0o600)
      descriptors.push(descriptor)
      unlinkSync(path)
      return new KeySpool(descriptor)
    })
  } catch (cause) {
    const { syscall, message } = cause as NodeJS.ErrnoException
    if (syscall === undefined) throw cause
    const next = 'check the free space and the rights there, then run the same command again'
    throw new DeployError({ message: `the keys could not be stored in ${folder}`, answered: message, next, cause })
  } finally {
    for (const descriptor of descriptors) closeSync(descriptor)
  }
}

/** Returns undefined if etcd compacts the revision before the last page. */
export async function readRevision(
  kv: KvClient,
  range: KeyRange,
  revision: number,
  spool: KeySpool,
): Promise<KeySpool | undefined> {
  try {
    for await (const page of kv.pages(range, { revision })) for (const each of page) spool.put(each)
    return spool
  } catch (error) {
    if (failedWith(error, 'compacted')) return undefined
    throw error
  }
}

export interface Present {
  revision: number
  spool: KeySpool
}

export async function readPresent(kv: KvClient, range: KeyRange, newSpool: NewSpool): Promise<Present> {
  for (let tries = 0; tries < 3; tries++) {
    const { revision } = await kv.head()
    const spool = await readRevision(kv, range, revision, newSpool())
    if (spool !== undefined) return { revision, spool }
  }
  throw new DeployError({
    message: 'etcd compacts its history faster than these keys can be read',
    next: 'run the command for a longer prefix, which has fewer keys',
  })
}
