import { readFile } from 'node:fs/promises'
import { dirname } from 'node:path'

import { removePath, writeFiles } from '#base/durable-files.ts'
import { localOperationText, parseOperation, type LocalRecord, type OperationRecord } from '#engine/operation.ts'
import { refuseUnwritablePki } from '#pki/writable.ts'

export function recordFile(path: string): LocalRecord {
  return {
    read: () => readOperation(path),
    write: (operation) => writeOperation(path, operation),
    remove: async () => removePath(path),
    refuseUnwritable: (contents) => refuseUnwritablePki(dirname(path), contents),
  }
}

export async function readOperation(path: string): Promise<OperationRecord | undefined> {
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined
    throw error
  })
  return text === undefined ? undefined : parseOperation(text, `the operation record ${path}`)
}

export async function writeOperation(path: string, operation: OperationRecord): Promise<void> {
  writeFiles([{ path, content: localOperationText(operation) }], dirname(path))
}
