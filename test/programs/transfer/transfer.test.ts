import { createHash, randomBytes } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { describe, expect, onTestFinished, test, vi } from 'vitest'

import type { RunEvent } from '#engine/events.ts'
import { snapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import type { Host } from '#host/host.ts'
import { runBlocks } from '#host/shell/run.ts'
import { downloadFile, type RemoteFile } from '#transfer/download.ts'
import { uploadSnapshot } from '#transfer/upload.ts'
import { sealed } from '../../unit/etcd/bbolt-file.ts'
import { interpreters, localShell } from '../../unit/host/local-shell.ts'
import { recordingSudo } from '../../unit/host/recording-sudo.ts'
import { temporaryFolder } from '../../unit/steps/local-script.ts'

const pieceBytes = 1_200_000

// Pieces of a fixed size, of which every second one is packed.
vi.mock('#transfer/pieces.ts', async (original) => {
  const real = await original<typeof import('#transfer/pieces.ts')>()
  const inPieces: typeof real.inPieces = async ({ offset, sizeBytes }, move) => {
    for (let at = offset, isPacked = false; at < sizeBytes; at += 1_200_000, isPacked = !isPacked)
      await move({ offset: at, length: Math.min(1_200_000, sizeBytes - at), isPacked })
  }
  return { ...real, inPieces, largeBytes: 1 }
})

const forbidden = vi.hoisted(() => new Set<string>())
vi.mock('node:crypto', async (original) => {
  const real = await original<typeof import('node:crypto')>()
  return {
    ...real,
    getHashes: () => real.getHashes().filter((name) => !forbidden.has(name)),
    createHash: (name: string) => real.createHash(forbidden.has(name) ? 'forbidden' : name),
  }
})

const database = Buffer.concat([randomBytes(2 ** 21), Buffer.alloc(3 * 2 ** 20, 'secret')])
const whole = sealed(database)
const sha256 = createHash('sha256').update(whole).digest('hex')

async function scene(shell = localShell(), content: Buffer = whole) {
  const folder = await temporaryFolder(onTestFinished)
  const [source, target] = [join(folder, 'source.db'), join(folder, 'target')]
  writeFileSync(source, content)
  mkdirSync(target)
  const notes: string[] = []
  const emit = (event: RunEvent): void => void (event.type === 'note' && notes.push(event.message))
  const transfer = { emit, signal: new AbortController().signal }
  /** The connection is lost after this many commands. */
  const host = (commands = Infinity): Host =>
    ({
      name: 'node1',
      run: (blocks, options) =>
        commands-- > 0 ? runBlocks(shell, blocks, options) : Promise.reject(new Error('the connection was lost')),
    }) as Host
  const remote = { path: source, sizeBytes: content.length, what: 'fetch', resumesAs: 'backup' }
  return {
    source,
    target,
    notes,
    cost: shell.cost,
    download: (commands?: number, more: Partial<RemoteFile> = {}) =>
      downloadFile(transfer, host(commands), { ...remote, ...more }, join(target, 'copy.db')),
    upload: (commands?: number) =>
      uploadSnapshot(transfer, host(commands), { file: source, sizeBytes: content.length, sha256 }, target),
  }
}

describe.each(interpreters)('under %s and a sudo that records', (interpreter) => {
  test('a file arrives in both directions with fewer bytes, and none of them in the record', async () => {
    const sudo = recordingSudo(interpreter)
    const { download, upload, cost } = await scene(localShell({ interpreter, sudo }))
    const copy = await download()
    expect(copy).toMatchObject({ sha256, sizeBytes: whole.length })
    for (const file of [copy.file, await upload()]) {
      expect(readFileSync(file).equals(whole)).toBe(true)
      expect(statSync(file).mode & 0o777).toBe(0o600)
    }
    expect(Math.max(cost.bytesSent, cost.bytesReceived)).toBeLessThan(whole.length - pieceBytes)
    expect(sudo.recorded().includes('secretsecret')).toBe(false)
  })
})

describe('a download', () => {
  test('resumes after the bytes that have arrived', async () => {
    const { download, notes, target } = await scene()
    await expect(download(3)).rejects.toThrow('connection was lost')
    expect(await download(2)).toMatchObject({ sha256 })
    expect(notes).toEqual([expect.stringContaining('the same command resumes'), 'resuming the download after 3.4 MiB'])
    expect(readdirSync(target)).toEqual(['.gitignore', 'copy.db'])
  })

  test('of a database gets a checksum, and is known afterwards', async () => {
    const { download } = await scene(localShell(), database)
    const { file } = await download(undefined, { addsChecksum: true })
    expect(readFileSync(file).equals(whole)).toBe(true)
    expect(await snapshotToRestore(file, {})).toMatchObject({ sha256, isProven: true })
    writeFileSync(file, Buffer.concat([database, Buffer.alloc(32)]))
    await expect(snapshotToRestore(file, {})).rejects.toThrow('not a valid snapshot')
  })

  test.each([
    ['snapshot', whole, {}, /does not match the SHA-256/],
    ['database', database, { addsChecksum: true }, /changed since the interrupted download/],
  ] as const)('leaves nothing if the %s has changed since the interruption', async (_, content, more, answer) => {
    const { download, source, target } = await scene(localShell(), content)
    await expect(download(1, more)).rejects.toThrow('connection was lost')
    writeFileSync(source, content === whole ? sealed(Buffer.alloc(database.length)) : Buffer.alloc(database.length))
    await expect(download(undefined, more)).rejects.toMatchObject({ answered: expect.stringMatching(answer) })
    expect(readdirSync(target)).toEqual(['.gitignore'])
  })

  test.each([100, pieceBytes + 100])('leaves nothing if the source ends after %i bytes', async (length) => {
    const { download, source, target } = await scene()
    writeFileSync(source, whole.subarray(0, length))
    await expect(download()).rejects.toMatchObject({ answered: `it ends after ${length} bytes` })
    expect(readdirSync(target)).toEqual(['.gitignore'])
  })
})

describe('an upload', () => {
  test('resumes, replaces that of another file, and is not repeated', async () => {
    const { upload, notes, target } = await scene()
    writeFileSync(join(target, 'upload-0123.db.part'), 'other')
    await expect(upload(4)).rejects.toThrow('connection was lost')
    const path = await upload(3)
    expect(notes).toEqual(['resuming the upload after 3.4 MiB'])
    expect(readFileSync(path).equals(whole)).toBe(true)
    expect(await upload(1)).toBe(path)
    expect(readdirSync(target).map((name) => join(target, name))).toEqual([path])
  })

  test('starts again if its first part was damaged on the host', async () => {
    const { upload, target } = await scene()
    await expect(upload(2)).rejects.toThrow('connection was lost')
    writeFileSync(join(target, readdirSync(target)[0] ?? ''), Buffer.alloc(pieceBytes))
    expect(readFileSync(await upload()).equals(whole)).toBe(true)
  })

  test('refuses a file that has changed since it was verified', async () => {
    const { upload, source } = await scene()
    writeFileSync(source, Buffer.alloc(whole.length))
    await expect(upload()).rejects.toThrow('has changed since it was verified')
  })
})

test('a controller in FIPS mode uploads and resumes without BLAKE2b', async () => {
  forbidden.add('blake2b512')
  onTestFinished(() => forbidden.clear())
  const { upload, notes } = await scene()
  await expect(upload(2)).rejects.toThrow('the connection was lost')
  expect(readFileSync(await upload()).equals(whole)).toBe(true)
  expect(notes.join()).toContain('resuming')
})
