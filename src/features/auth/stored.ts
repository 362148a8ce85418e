import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { z } from 'zod'

import { writeFiles } from '../../base/durable-files.ts'
import { refusedError } from '../../base/errors.ts'
import { hasCode } from '../../pki/publish.ts'
import type { PkiStore } from '../../pki/store.ts'
import { refuseUnwritable } from '../../pki/writable.ts'

/** One file in `pki/CLUSTER/auth`. A rename replaces it, so it is always complete. */
interface StoredFile<T> {
  read(store: Pick<PkiStore, 'folder'> | undefined): T | undefined
  write(store: Pick<PkiStore, 'folder'>, value: T): Promise<void>
}

export const storedTokenKey = storedFile(
  'token-key.json',
  z.object({
    /** The cluster token of the cluster that it was made for. */
    cluster: z.string(),
    pem: z.string(),
    /** The IDs of the keys that it replaces. */
    earlier: z.array(z.string()),
  }),
)

export const storedState = storedFile(
  'state.json',
  z.object({
    /** The cluster token of a new cluster whose first `up` has not yet turned authentication on. */
    newCluster: z.string().optional(),
    /** A restored cluster has another ID, and the passwords of its snapshot. */
    clusterId: z.string().optional(),
    /** The salted hashes of the passwords that were set. A hash is empty while its password is being changed. */
    passwords: z.array(z.object({ user: z.string(), hash: z.string() })).optional(),
  }),
)

function storedFile<T>(name: string, schema: z.ZodType<T>): StoredFile<T> {
  const pathIn = ({ folder }: Pick<PkiStore, 'folder'>): string => join(folder, 'auth', name)
  return {
    read(store) {
      if (store === undefined) return undefined
      try {
        return schema.parse(JSON.parse(readFileSync(pathIn(store), 'utf8')))
      } catch (error) {
        if (hasCode(error, 'ENOENT')) return undefined
        // The message of the parser would quote the key.
        throw refusedError({
          message: `${pathIn(store)} is damaged or cannot be read`,
          next: 'restore it from a backup of pki/; or delete it, and run the same command again',
        })
      }
    },
    async write(store, value) {
      const path = pathIn(store)
      refuseUnwritable(dirname(path), 'facts about users and their logins')
      writeFiles([{ path, content: `${JSON.stringify(value, undefined, 2)}\n`, mode: 0o600 }])
    },
  }
}
