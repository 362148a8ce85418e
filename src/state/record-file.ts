import { open, readFile, rename, rm } from 'node:fs/promises'
import { dirname } from 'node:path'

import { makeDirectory } from '../base/make-directory.ts'
import { localOperationText, parseOperation, type LocalRecord, type OperationRecord } from '../engine/operation.ts'
import { refuseUnwritable } from '../pki/writable.ts'

export function recordFile(path: string): LocalRecord {
  return {
    read: () => readOperation(path),
    write: (operation) => writeOperation(path, operation),
    remove: () => rm(path, { force: true }),
    refuseUnwritable: (contents) => refuseUnwritable(dirname(path), contents),
  }
}

export async function readOperation(path: string): Promise<OperationRecord | undefined> {
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined
    throw error
  })
  return text === undefined ? undefined : parseOperation(text)
}

export async function writeOperation(path: string, operation: OperationRecord): Promise<void> {
  makeDirectory(dirname(path), 0o700)
  const temporary = `${path}.${process.pid}.tmp`
  const file = await open(temporary, 'w', 0o600)
  try {
    await file.writeFile(localOperationText(operation))
    await file.sync()
  } finally {
    await file.close()
  }
  await rename(temporary, path)
}
