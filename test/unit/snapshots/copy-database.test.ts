import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import type { Session } from '#session/session.ts'
import { copyDatabase } from '#snapshots/copy-database.ts'
import { databaseFile, keyValue, revisionKey } from '../etcd/bbolt-file.ts'
import { cluster } from '../observe/samples.ts'

/** node1 sends `data`, and exits with `code`. */
function sessionSending(data: string, code: number): Session {
  const run = async (_: unknown, { stdoutTo }: { stdoutTo: (chunk: Uint8Array) => void }) => {
    stdoutTo(Buffer.from(data, 'latin1'))
    return { blocks: [{ code, stdout: '' }], stderr: '' }
  }
  const connections = new Map([['node1', { kind: 'connected', host: { name: 'node1', run } }]])
  return { cluster: cluster(), connections, signal: new AbortController().signal, emit() {} } as unknown as Session
}

test('an earlier copy of a database stays until the next one is complete and valid', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'snapshots-'))
  const file = join(folder, 'node1.db')
  writeFileSync(file, 'rescued')
  await expect(copyDatabase(sessionSending('new', 1), 'node1', file)).rejects.toThrow('copy the database')
  expect(readFileSync(file, 'latin1')).toBe('rescued')
  const items: [Buffer, Buffer][] = [[revisionKey(7), keyValue('a', 'value')]]
  const newer = databaseFile({ buckets: [{ name: 'key', as: 'leaf', items }] }).toString('latin1')
  expect(await copyDatabase(sessionSending('\0'.repeat(newer.length), 0), 'node1', file)).toBe(false)
  expect(readFileSync(file, 'latin1')).toBe('rescued')
  expect(await copyDatabase(sessionSending(newer, 0), 'node1', file)).toBe(true)
  expect(readFileSync(file, 'latin1').slice(0, -32)).toBe(newer)
  expect(readdirSync(folder)).toEqual(['.gitignore', 'node1.db'])
})
