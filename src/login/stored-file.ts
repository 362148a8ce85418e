import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

import type { z } from 'zod'

import { refusedError } from '#base/errors.ts'
import { writeInPki } from '#pki/files.ts'
import { hasCode } from '#pki/publish.ts'
import type { PkiStore } from '#pki/store.ts'
import { refuseUnwritablePki } from '#pki/writable.ts'

export type PkiFolder = Pick<PkiStore, 'folder'>

/** One file in `pki/CLUSTER/auth`. A rename replaces it, so it is always complete. */
export interface StoredFile<T> {
  read(store: PkiFolder | undefined): T | undefined
  write(store: PkiFolder, value: T): Promise<void>
}

export function storedFile<T>(name: string, schema: z.ZodType<T>): StoredFile<T> {
  const pathIn = ({ folder }: PkiFolder): string => join(folder, 'auth', name)
  return {
    read(store) {
      if (store === undefined) return undefined
      try {
        return schema.parse(JSON.parse(readFileSync(pathIn(store), 'utf8')))
      } catch (error) {
        if (hasCode(error, 'ENOENT')) return undefined
        // Omit the parser's message, because it could quote a private key from the file.
        throw refusedError({
          message: `${pathIn(store)} is damaged or cannot be read`,
          next: 'restore it from a backup of pki/; or delete it, and run the same command again',
        })
      }
    },
    async write(store, value) {
      const path = pathIn(store)
      refuseUnwritablePki(dirname(path), 'facts about users and their logins')
      writeInPki(store.folder, [{ path, content: `${JSON.stringify(value, undefined, 2)}\n` }])
    },
  }
}
